"""The command `dead-letters`, and what dead letters add to the other commands."""
