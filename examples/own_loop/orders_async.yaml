# The inbox of the async loops. See README.md.
inbox: orders_async
api: async
runtime: none
extras: []
transaction: caller
dialects: [postgresql]
key: {event_id: string(255)}
consumers: [credit]
migrations: none
tests: false
