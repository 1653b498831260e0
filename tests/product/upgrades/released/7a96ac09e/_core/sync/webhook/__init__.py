# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Processes the requests of a webhook."""
