"""Decide what to write, and show or apply that plan."""
