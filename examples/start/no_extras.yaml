# The required keys give a standalone package, whose `consume_credit` has only the delivery and its guards.
inbox: no_extras
dialects: [postgresql]
consumers: [credit]
