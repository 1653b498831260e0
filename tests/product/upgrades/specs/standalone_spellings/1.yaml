inbox: orders
runtime: none
extras: [service_session, scoped_session, simulate_commits]
dialect: [postgres, sql-server, sqlite3]
table_name: processed
key_columns: {message_id: varchar(80), tenant: text(40)}
uniqueness: index
retention: 6 weeks
messages:
  Credited:
    amount: numeric(18, 2)
    note: Optional[str]
  Reversed:
    credits: list[long]
consumers:
  credit: {handles: [Reversed, Credited]}
