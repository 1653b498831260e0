"""The commands `relay` and `outbox`."""
