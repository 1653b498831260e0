inbox: orders
dialects: [mssql, sqlite]
naming: ef-core
key: {message_id: uuid}
consumers: [credit]
retention: 30d
