"""The transactional outbox: messages that are sent if their transaction commits."""
