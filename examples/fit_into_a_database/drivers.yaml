# Supports only the listed database drivers.
inbox: drivers
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
drivers: [psycopg, sqlite3, pymysql, pyodbc]
consumers: [credit, email]
runtime: copy
