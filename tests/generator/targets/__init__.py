"""The pipeline from a template to a formatted file."""
