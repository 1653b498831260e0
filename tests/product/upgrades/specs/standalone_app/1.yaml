inbox: orders
dialects: [postgresql, sqlite]
runtime: none
extras: [service_session, scoped_session, simulate_commits]
transaction: caller
app: {metadata: "shop.models:Base.metadata"}
key: {message_id: string(100)}
consumers: [credit]
retention: 30d
