# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Uses the application's own sessions and context."""
