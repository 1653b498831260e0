"""Find and read the user's Alembic environment without executing their code."""
