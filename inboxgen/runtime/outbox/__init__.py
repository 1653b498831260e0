"""The transactional outbox: `publish`, the relay, and their commands."""
