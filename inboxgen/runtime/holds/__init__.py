"""The hold: a new marker can commit only together with the whole of its work.

A claim holds its transaction, so that a commit fails until the work has ended. watch.py
has the rules for statements, and hold.py those for the commit. Each database has a
subclass that enforces them.
"""
