# String ids, compared byte by byte on every database.
inbox: string_key
runtime: none  # standalone: the package needs only SQLAlchemy
extras: []  # leave out the optional parts
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {message_id: string(400)}
consumers: [credit, email]
