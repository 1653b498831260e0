# Two consumers and a two-column key on all five databases, with an alternate key, which is a UNIQUE constraint.
inbox: unique_constraint
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
uniqueness: alternate-key
key:
  source: ascii(40)
  event_id: uuid
consumers: [credit, email]
