# The worker that tests/product/interleavings runs beside the checkout's.
inbox: shop
package: orders_inbox
dialects: [postgresql, mysql, sqlite]
broker: {kind: rabbitmq, client: pika, lock_duration: 30m}
dead_letters: {max_failures: 3}
key: {message_id: string(40)}
retention: 7d
messages:
  Paid: {payment: string, account: string, cents: int}
consumers:
  credit: {handles: Paid}
  ledger: {handles: Paid, fingerprint: [cents], batch: each}
  balance: {handles: Paid, ignore_older: {entity: account, version: cents, carries: state}}
  card: {handles: Paid, effect: external, lease: 10m, on_unknown: retry, idempotency_window: 24h}
  mail: {handles: Paid, effect: external, lease: 10m, on_unknown: park}
