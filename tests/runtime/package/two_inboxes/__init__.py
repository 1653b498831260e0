"""Two inboxes in one process, which share the installed runtime or have a copy."""
