"""The hold: a new marker can commit only together with the whole of its work.

A claim holds its transaction, so that a commit fails until the work has ended. hold.py
has the rules, and each other module says how one database enforces them.
"""
