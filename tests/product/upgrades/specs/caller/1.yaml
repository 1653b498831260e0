inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
runtime: copy
key: {message_id: string(100)}
transaction: caller
consumers: [credit]
retention: 30d
