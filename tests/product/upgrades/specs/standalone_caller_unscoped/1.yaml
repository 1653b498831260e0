inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
runtime: none
extras: [service_session, simulate_commits]
transaction: caller
key: {message_id: string(100)}
consumers: [credit]
retention: 30d
