"""Run SQLAlchemy's compliance suite for dialects inside claims, where it must behave as it does without an inbox."""
