inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
runtime: none
extras: []
transaction: caller
key: {message_id: string(100)}
consumers:
  credit: {batch: whole}
retention: 30d
