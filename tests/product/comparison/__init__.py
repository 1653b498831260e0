"""Runs the same application code with the packages of earlier releases and of this checkout."""
