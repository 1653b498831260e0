# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""The checks that the generated test runs on the user's database.

The package can be imported and type-checked without pytest, so they do not use it.
"""
