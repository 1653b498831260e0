"""Implements `deduplicate_*`, a block inside the application's transaction.

Nothing here listens to every engine or session of the process.
"""
