# A short package that needs only SQLAlchemy. The application calls `claim_credit` in its own transaction.
inbox: standalone
dialects: [postgresql]
runtime: none
transaction: caller
app: {scoped_sessions: false}  # omits the support for scoped_session
consumers: [credit]
retention: 30d
