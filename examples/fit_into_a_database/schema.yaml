# Puts the table in a separate schema. On MySQL and MariaDB, a schema is a database.
inbox: schema
dialects: [postgresql, mssql, mysql, mariadb]
table: {schema: messaging}
consumers: [credit, email]
runtime: copy
