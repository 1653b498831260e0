inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
database_label: shop
hold_cursor: false
transaction: caller
key: {message_id: string(100)}
consumers: [credit]
retention: 30d
