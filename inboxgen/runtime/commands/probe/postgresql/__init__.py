"""The checks for PostgreSQL."""
