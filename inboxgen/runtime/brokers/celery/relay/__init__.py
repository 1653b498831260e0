"""Publishes the outbox's messages as Celery tasks."""
