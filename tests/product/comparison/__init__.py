"""Runs the same application code with the packages of the previous release and of this checkout."""
