"""Extract the statements from generated SQL files, without their error handling."""

from __future__ import annotations

import re

from inboxgen.model import MYSQL_DIALECTS, Dialect

_TRIED = re.compile(r"BEGIN TRY\nBEGIN TRANSACTION;\n(?P<body>.*)\nCOMMIT;\nEND TRY\n", re.DOTALL)


_CHECK = re.compile(r"^(-- Abort if this query returns a row|(UN)?LOCK TABLE).*\n(?:.+\n)*", re.MULTILINE)


# Options that are SQL Server's defaults.
_DEFAULTS = re.compile(r"(?<=PRIMARY KEY) CLUSTERED|(?<=UNIQUE) NONCLUSTERED|(?<=DATETIME2)\(7\)")


_HOLDS = re.compile("SET (default_transaction_read_only|TRANSACTION) ")


# MariaDB's compound statement, which saves a round trip.
_COMPOUND = re.compile(r"^BEGIN NOT ATOMIC\n(.+;)\nSAVEPOINT inbox_marker;\nEND;$", re.MULTILINE)


def without_defaults(sql: str) -> str:
    """Remove the default options from T-SQL, which SQLAlchemy and EF Core omit."""
    return _DEFAULTS.sub("", sql)


def body(script: str, dialect: Dialect) -> str:
    """Return the statements and their transaction, without preconditions. Assert that the wrapper is complete."""
    script = _CHECK.sub("", script)
    lines = script.splitlines(keepends=True)
    if dialect is Dialect.MSSQL:
        found = _TRIED.search(script)
        assert bool(found) == ("BEGIN" in script), script
        return found["body"] if found else script
    if dialect is Dialect.POSTGRESQL:
        held = [line for line in lines if line in ("BEGIN;\n", "COMMIT;\n")]
        assert held[::2] == held[1::2] == [] or (set(held[::2]), set(held[1::2])) == ({"BEGIN;\n"}, {"COMMIT;\n"})
        return "".join(line for line in lines if line not in held and not _HOLDS.match(line))
    if dialect in MYSQL_DIALECTS:
        own_lines = (line for line in lines if "@inbox_script" not in line and not line.startswith("SET NAMES "))
        return _COMPOUND.sub(r"\1", "".join(own_lines))
    held = [line for line in lines if "inboxgen_step" in line or line in ("BEGIN IMMEDIATE;\n", "COMMIT;\n")]
    assert not held or held[-1] == "COMMIT;\n", held
    return "".join(line for line in lines if line not in held)
