# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Publishes messages to the outbox, and relays them to the broker."""
