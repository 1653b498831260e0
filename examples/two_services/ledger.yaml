# Consumes what the orders service publishes. It needs no setting to drop the relay's duplicates.
inbox: ledger
dialects: [postgresql]
broker: {kind: rabbitmq, client: pika}
dead_letters: true
messages:
  Credited: contracts:Credited
consumers:
  record: {handles: Credited}
