# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""The code that awaits a handler, a session or a broker client."""
