inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
messages:
  Credited: {account: string, amount: int}
  Noted: {note: text}
consumers: [credit]
outbox:
  broker: own
  publishes:
    Credited: {to: credits, key: account}
    Noted: {to: notes}
telemetry: true
