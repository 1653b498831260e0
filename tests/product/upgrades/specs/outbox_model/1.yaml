inbox: orders
dialects: [postgresql, sqlite]
key: {message_id: string(100)}
messages:
  Credited: contracts:Credited
consumers: [credit]
outbox:
  broker: own
  publishes:
    Credited: {to: credits, key: account}
