inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
consumers: [credit]
retention: 30d
runtime: none
extras: [service_session, scoped_session, simulate_commits]
extra_columns: {event_type: string(100)}
