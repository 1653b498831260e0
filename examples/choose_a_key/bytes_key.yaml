# Binary message ids. With mssql, an id that ends with a zero byte is rejected, unless its column has `fixed_length: true`.
inbox: bytes_key
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {message_id: bytes(64)}
consumers: [credit, email]
runtime: copy
