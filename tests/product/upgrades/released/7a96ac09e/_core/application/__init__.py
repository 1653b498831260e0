"""Finds the application's objects that the spec names."""
