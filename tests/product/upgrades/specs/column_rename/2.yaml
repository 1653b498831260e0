inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
runtime: copy
key: {message_id: string(100)}
consumers: [credit]
names: {message_id: event_id}
