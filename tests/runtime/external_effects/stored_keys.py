"""Read and change the idempotency keys that markers store."""

from sqlalchemy import select, update

PER_TENANT = """
inbox: orders
dialects: [postgresql, mariadb]
table: {schema: per-tenant}
key: {message_id: string(100)}
consumers: {retry: {effect: external, lease: 1m, on_unknown: retry}}
broker: {kind: none}
retention: 30d
"""
RELEASED_KEY = "ed427ceae11579109d6aff5271d1b09e"  # of consumer "retry" and message "a"


def update_markers(inbox, **values):
    with inbox.engine.begin() as connection:
        connection.execute(update(inbox.package.Marker).values(values))


def stored_key(inbox):
    with inbox.engine.connect() as connection:
        return connection.scalar(select(inbox.package.Marker.claim_idempotency_key))
