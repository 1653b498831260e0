"""The commands of `python -m <package>`: their arguments, statements and reports."""
