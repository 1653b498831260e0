# The application owns the transaction. It gets `deduplicate_credit` and `purge`, without handlers or a worker.
inbox: caller
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
transaction: caller
consumers: [credit]
retention: 30d
runtime: copy
