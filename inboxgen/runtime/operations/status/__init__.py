"""The commands that report or change what has happened to a message, such as `why`."""
