inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
runtime: none
transaction: caller
api: async
consumers: {credit: {stored_as: crediting}}
retention: 30d
