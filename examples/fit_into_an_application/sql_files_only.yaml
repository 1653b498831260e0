# SQL files without Alembic revisions, for use with another migration tool.
inbox: sql_files_only
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
migrations: none
consumers: [credit, email]
runtime: copy
