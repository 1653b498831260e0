inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
runtime: none
extras: [service_session, scoped_session, simulate_commits]
transaction: caller
api: async
consumers: {credit: {stored_as: crediting}}
retention: 30d
