"""Logs, metrics and traces of deliveries."""
