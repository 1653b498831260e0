# Consumes payments, and publishes a message for each credit.
inbox: orders
dialects: [postgresql]
broker: {kind: rabbitmq, client: pika}
dead_letters: true
messages:
  Paid: {account: string, cents: bigint}
  Credited: contracts:Credited
consumers:
  credit: {handles: Paid}
outbox:
  publishes:
    Credited: {to: example-credits, key: account}
