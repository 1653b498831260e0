# The inbox of the route test's example. Run it with `python examples/route_test/run.py`.
inbox: payments
runtime: none
extras: []
transaction: caller
dialects: [sqlite]
key: {event_id: string(255)}
consumers: [credit]
migrations: none
tests: false
