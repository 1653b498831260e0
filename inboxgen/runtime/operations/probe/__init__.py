"""The command `probe`: finds what in a database could lose or repeat a message."""
