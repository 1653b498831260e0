# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""The code that differs between `api: sync` and `api: async`."""
