# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Publishes the outbox's messages to RabbitMQ."""
