"""The specs with batches that several test modules generate."""

EVERY_TYPE = """
inbox: orders
dialects: [postgresql]
key:
  name: string(40)
  number: bigint
  raw: bytes(8)
  token: uuid
  long_name: digest
messages:
  Credit: {amount: int}
consumers:
  credit: {handles: Credit, batch: each}
  checked: {handles: Credit, fingerprint: [amount], batch: each}
"""
SQLITE_SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
consumers:
  each: {batch: each}
  whole: {batch: whole}
"""
