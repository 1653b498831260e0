# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Runs the consumers on the deliveries that a transport hands over."""
