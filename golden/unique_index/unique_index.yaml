# Two consumers and a two-column key on all five databases, with a unique index.
inbox: unique_index
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
uniqueness: unique-index  # the default
key:
  source: ascii(40)
  event_id: uuid
consumers: [credit, email]
