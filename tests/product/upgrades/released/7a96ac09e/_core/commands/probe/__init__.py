"""Checks a database for problems that could lose a message or process it twice."""
