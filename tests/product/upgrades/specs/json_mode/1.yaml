inbox: orders
dialects: [postgresql, sqlite]
key: {message_id: string(100)}
producer: {each: body.events, key: {message_id: body.id}}
broker: {kind: webhook, client: flask}
messages:
  Measured: contracts:Measured.model_validate_json
consumers:
  credit: {handles: Measured}
outbox:
  broker: own
  publishes:
    Measured: {to: measurements}
