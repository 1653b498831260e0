"""Render the manual's table of duplicate codes from the definitions that both classifiers use.

Run this module to update docs/api.md.
"""

import re

from inboxgen.runtime.claims import sqlite
from inboxgen.targets.package.classifier import UNIQUE_VIOLATIONS
from tests.support.pages import DOCS, read_page

PAGE = "api.md"
HEADER = "| Database | Codes | How the error names the key | Notes |\n|---|---|---|---|\n"
(SQLITE_PRIMARY_CODE,) = {code & 0xFF for code in sqlite.UNIQUE_VIOLATIONS}

# By module of `runtime/faults/`: the cells of its row, except the codes.
ROWS = {
    "postgresql": (
        "PostgreSQL",
        "In separate fields for the schema, the table and the constraint",
        "The schema is compared only if the spec names a fixed one.",
    ),
    "mssql": (
        "SQL Server",
        "In the message, which has the table and the index or constraint before the duplicate value",
        "There are two numbers because a key can be an index or a constraint. `uniqueness: unique-index` gives"
        " the first number. `alternate-key` gives the second, as does a primary key.",
    ),
    "mysql": (
        "MySQL, MariaDB",
        "As the last quoted name in the message: `'table.key'` on MySQL, and `'key'` on MariaDB",
        "Both numbers are read in the same way.",
    ),
    "sqlite": (
        "SQLite",
        "By its columns instead of its name: `UNIQUE constraint failed: table.a, table.b`",
        f"These are extended codes. Their primary code, {SQLITE_PRIMARY_CODE} (`SQLITE_CONSTRAINT`), is that of every"
        " constraint, including `NOT NULL`, `CHECK` and foreign keys, so the classifier reads the extended one.",
    ),
}


def table_row(fault_module):
    database, key, notes = ROWS[fault_module]
    codes = ", ".join(f"{code} ({name})" for code, name in UNIQUE_VIOLATIONS[fault_module].items())
    return f"| {database} | {codes} | {key} | {notes} |\n"


def with_current_table(page):
    """Return the page with new rows under the table's header."""
    table = HEADER + "".join(map(table_row, UNIQUE_VIOLATIONS))
    page, count = re.subn(re.escape(HEADER) + r"(\|.*\n)*", lambda _: table, page)
    assert count == 1, f"docs/api.md must have exactly one table with this header:\n{HEADER}"
    return page


def render():
    return with_current_table(read_page(PAGE))


if __name__ == "__main__":
    (DOCS / PAGE).write_bytes(render().encode())
