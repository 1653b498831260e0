# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""The parts of optional features that call a handler or a session."""
