"""Publishes the outbox's messages to RabbitMQ."""
