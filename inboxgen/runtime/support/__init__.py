"""Helpers that know no inbox: safe text, quiet logs, errors and parts of statements."""
