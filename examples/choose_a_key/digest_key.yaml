# Ids of any length, stored as SHA-256 hashes.
inbox: digest_key
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {message_id: digest}
consumers: [credit, email]
runtime: copy
