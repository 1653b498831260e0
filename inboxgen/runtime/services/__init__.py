"""Keeps the sessions of a service inside the transaction of its caller."""
