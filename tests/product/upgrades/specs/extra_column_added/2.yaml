inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
runtime: copy
key: {message_id: string(100)}
consumers: [credit]
retention: 30d
extra_columns: {event_type: string(100)}
