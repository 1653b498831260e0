"""Checks a database for problems that could lose a message or process it twice.

inboxgen loads the definitions of the checks even to validate a spec, so they do not
import SQLAlchemy.
"""
