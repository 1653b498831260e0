# Enforces the deduplication key with a UNIQUE constraint instead of a unique index.
inbox: alternate_key
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
uniqueness: alternate-key
consumers: [credit, email]
runtime: copy
