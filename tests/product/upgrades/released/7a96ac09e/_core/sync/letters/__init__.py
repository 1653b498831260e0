# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Runs the operations of the dead-letter table in transactions."""
