"""Finds out what has happened to a message, from every table that knows about it.

`Markers` and its subclass `Claims` read the inbox table, and `Letters` reads the
dead-letter table. `Messages` and its subclass `MessagesWithLetters` combine their rows.
All commands ask the same object, so they cannot disagree about a message.
"""
