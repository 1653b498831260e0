# A later edit, which adds a plain column. Copy this file over your orders.yaml, and run inboxgen again.
dialects: [postgresql, sqlite]  # the databases of production and of your tests; also mssql, mysql, mariadb
key: {message_id: string(255)}  # the id that is the same in every copy; or uuid, bigint
uniqueness: unique-index  # or alternate-key
consumers:  # each one is a job that you do once per message
  credit: {handles: OrderPaid}
messages:
  OrderPaid: {account_id: int, cents: int}

inbox: orders
extra_columns: {event_type: string(100)}
