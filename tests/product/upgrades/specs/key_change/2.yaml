inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
runtime: copy
key: {message_id: string(100), tenant: {type: string(40), backfill: main}}
consumers: [credit]
