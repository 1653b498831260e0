"""The behavior that every transport must have, tested from outside the worker process."""
