# Deduplication inside the transaction of the application's AsyncSession.
inbox: caller_async
dialects: [postgresql, sqlite]
transaction: caller
api: async
consumers: [credit, audit]
runtime: copy
