inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
runtime: none
extras: [service_session, simulate_commits]
messages:
  OrderChanged: {order_id: string, version: bigint}
consumers:
  credit: {}
  shipping: {handles: OrderChanged}
retention: 30d
