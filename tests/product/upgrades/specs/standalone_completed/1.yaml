dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: [message_id, consumer]
consumers: [credit]
retention: 30d
