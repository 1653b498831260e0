"""Read the application's code without importing it."""
