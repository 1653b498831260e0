"""Counts the attempts at a message in the dead-letter table."""
