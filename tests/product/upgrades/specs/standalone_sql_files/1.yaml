inbox: orders
dialects: [postgresql, sqlite]
runtime: none
extras: [service_session, scoped_session, simulate_commits]
transaction: caller
migrations: none
key: {message_id: string(100)}
consumers: [credit]
