"""Publishes messages to the outbox, and relays them to the broker."""
