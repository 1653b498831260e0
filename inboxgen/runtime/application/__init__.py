"""Uses the application's own sessions and context."""
