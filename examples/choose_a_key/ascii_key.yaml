# ASCII ids, which need only one byte per character.
inbox: ascii_key
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {message_id: ascii(400)}
consumers: [credit, email]
runtime: copy
