"""`python -m inboxgen`."""

from inboxgen.cli import main

main()
