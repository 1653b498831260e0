# A standalone package whose `consume_credit` has only the delivery and its guards.
inbox: no_extras
dialects: [postgresql]
runtime: none
extras: []  # omits the code for services, scoped sessions and rollback fixtures
consumers: [credit]
