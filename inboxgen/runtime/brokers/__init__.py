"""One folder per broker, with its receiver, and in relay/ the outbox's publisher."""
