# The inbox of the sync loops. See README.md.
inbox: orders
runtime: none
extras: []
transaction: caller
dialects: [postgresql]
key: {event_id: string(255)}
consumers: [credit]
migrations: none
tests: false
