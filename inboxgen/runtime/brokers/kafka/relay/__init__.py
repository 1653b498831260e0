"""Publishes the outbox's messages to Kafka."""
