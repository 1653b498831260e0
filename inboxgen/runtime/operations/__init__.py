"""The commands that operate the inbox table, in a folder each."""
