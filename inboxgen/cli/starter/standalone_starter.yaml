# The `orders` inbox deduplicates messages. Run `inboxgen new` on this file after each edit.
inbox: orders

# A package that needs only SQLAlchemy. See `inboxgen explain standalone`.
runtime: none

# The databases of production and of your tests: postgresql, mssql, sqlite, mysql, mariadb.
dialects: [postgresql, sqlite]

# A consumer is one job that you do for each message, such as crediting an account.
consumers: [orders_consumer]

# extras: [service_session]       # also scoped_session and simulate_commits; default: none of them
# transaction: caller             # claim messages in your own transaction; default: managed, with handlers
# key: {event_id: string(255)}    # the id that the producer reuses when it retries; default: {message_id: uuid}
# uniqueness: alternate-key       # enforce the key with a UNIQUE constraint; default: unique-index
# retention: 30d                  # how long `purge` keeps a marker; default: forever
# api: async                      # generate asyncio code; default: sync
# app: {metadata: "shop.db:Base.metadata"}   # declare the table on your metadata
# package: src/orders_inbox       # default: orders_inbox next to this file
# tests: tests/integration        # the directory of the generated test; default: tests
# migrations: none                # SQL scripts only; default: use the nearest Alembic environment

# With `transaction: caller`, the generated test runs none of your code. Set `tests: false` to omit it.
