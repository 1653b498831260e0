"""Connects a library that is only sync or only async to sync/ or aio/."""
