"""Turns the rows of an existing table into markers. That table is only read."""

# On PostgreSQL, fail if a policy would hide rows: verifying would miss them too.
REQUIRE_ALL_ROWS = "SET LOCAL row_security = off"
