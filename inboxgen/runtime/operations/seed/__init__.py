"""Turns the rows of an existing table into markers. That table is only read.

Each page is one transaction, so memory does not grow with the table. A time that is
NULL, unreadable, in the future or before 2000 becomes the current time. Seeded markers
are not in time order, so `purge` scans the whole inbox while the spec has `seed`.
Removing `seed` early only delays some deletions.
"""

# On PostgreSQL, fail if a policy would hide rows: verifying would miss them too.
REQUIRE_ALL_ROWS = "SET LOCAL row_security = off"
