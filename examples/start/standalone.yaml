# A standalone package, which needs only SQLAlchemy. The application calls `claim_credit` in its own transaction.
inbox: standalone
dialects: [postgresql]
runtime: none
transaction: caller
extras: [service_session]  # for services that commit
consumers: [credit]
retention: 30d
