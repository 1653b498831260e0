"""Check and edit the user's env.py and tool settings."""
