# A standalone package with a typed handler, which `consume_credit` runs in a transaction: inboxgen explain standalone
inbox: standalone_managed
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
runtime: none
api: async
messages:
  OrderPlaced: {order_id: uuid, amount: "decimal(18, 2)"}
consumers:
  credit: {handles: OrderPlaced}
retention: 30d
extras: [service_session, scoped_session, simulate_commits]
