# A composite key: the producer's name and its sequence number.
inbox: bigint_key
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {producer: string(100), number: bigint}
consumers: [credit, email]
runtime: copy
