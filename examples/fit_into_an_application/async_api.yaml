# Generates an asyncio API.
inbox: async_api
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
api: async
messages:
  CreditRequested: {account_id: uuid, amount: decimal}
consumers:
  credit: {handles: CreditRequested}
  email: {}
retention: 30d
runtime: copy
