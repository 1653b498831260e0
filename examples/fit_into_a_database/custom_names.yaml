# Custom table and column names. Reserved words, spaces and quotes are allowed.
inbox: custom_names
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {from: string(100), event_id: uuid}
table: {name: "group"}
names:
  id: order
  from: "from"
  event_id: Event "Id"
  consumer: user
  received_at: received at
  processed_at: "o'clock"
  primary_key: the group's key
  dedup_key: once only
consumers: [credit, email]
runtime: copy
