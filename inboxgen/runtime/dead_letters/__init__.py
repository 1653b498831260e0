"""The dead-letter table, which stores failed messages until they are processed."""
