# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""The command line, and the commands that run more than one transaction."""
