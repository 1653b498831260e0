"""Implements `deduplicate_*`, a block inside the application's transaction.

Nothing in this folder listens to every engine or session of the process.
"""
