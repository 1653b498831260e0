inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
drivers: [psycopg, pymysql, pyodbc]
uniqueness: unique-index
key:
  message_id: string(400)
table: inbox
names: {consumer: Consumer}
naming: snake-case
api: sync
package: orders_inbox
python: "3.11"
migrations: {alembic: alembic.ini, branch: messaging}
messages:
  CreditRequested: {account_id: uuid, amount: "decimal(18, 2)"}
  OrderPlaced: {order_id: uuid, version: bigint}
  BillingResult: {invoice_id: uuid}
consumers:
  credit: {handles: CreditRequested, fingerprint: [account_id, amount]}
  email: {handles: CreditRequested, effect: external, lease: 3m, on_unknown: park, idempotency_window: 24h}
  erp-sync: {handles: OrderPlaced, ignore_older: {entity: order_id, version: version, carries: state}}
  billing: {handles: CreditRequested, stored_as: invoicing, fast_path: true, result: BillingResult}
broker:
  kind: azure-service-bus
  lock_duration: 5m
  max_deliveries: 10
  time_to_live: 14d
  dead_letter_replay: 30d
  publisher_retry: 7d
  margin: 1d
retention: 70d
dead_letters: true
outbox:
  publishes: {OrderPlaced: {to: orders, key: order_id}}
  broker: kafka
  max_size: 512KiB
  source: /orders
telemetry: true
decoder: own
mssql: {online: true}
hold_cursor: false
