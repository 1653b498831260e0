inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
consumers: [credit]
runtime: none
extras: [service_session, scoped_session, simulate_commits]
