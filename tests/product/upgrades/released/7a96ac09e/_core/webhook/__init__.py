"""Receives webhooks. Only the modules named after a web framework depend on it."""
