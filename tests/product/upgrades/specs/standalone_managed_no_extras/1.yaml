inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
runtime: none
extras: []
messages:
  OrderChanged: {order_id: string, version: bigint}
consumers:
  credit: {}
  shipping: {handles: OrderChanged}
retention: 30d
