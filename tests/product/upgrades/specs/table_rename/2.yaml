inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
runtime: copy
key: {message_id: string(100)}
consumers: [credit]
table: {name: markers, was: inbox}
