"""Extract the statements from generated SQL files, without their error handling."""

import re

from inboxgen.model import MYSQL_DIALECTS, Dialect

_TRIED = re.compile(
    r"BEGIN TRY\nBEGIN TRANSACTION;\n(?P<body>.*)\n(WHILE [^\n]* )?COMMIT;\n(SET LOCK_TIMEOUT -1;\n)?END TRY\n",
    re.DOTALL,
)
_TRANSACTION = re.compile(r"^(BEGIN|BEGIN IMMEDIATE|COMMIT);\n", re.MULTILINE)
# Options that are SQL Server's defaults.
_DEFAULTS = re.compile(r"(?<=PRIMARY KEY) CLUSTERED|(?<=UNIQUE) NONCLUSTERED|(?<=DATETIME2)\(7\)")


def without_defaults(sql: str) -> str:
    """Remove the default options from T-SQL, which SQLAlchemy and EF Core omit."""
    return _DEFAULTS.sub("", sql)


def body(script: str, dialect: Dialect) -> str:
    """Return a script without its transaction and character set. Assert that each transaction is committed."""
    if dialect is Dialect.MSSQL:
        found = _TRIED.search(script)
        assert bool(found) == ("BEGIN" in script), script
        return found["body"] if found else script
    if dialect in MYSQL_DIALECTS:
        return script.replace("SET NAMES utf8mb4;\n", "")
    boundaries = [line.split()[0] for line in _TRANSACTION.findall(script)]
    assert boundaries == ["BEGIN", "COMMIT"] * (len(boundaries) // 2), script
    return _TRANSACTION.sub("", script).replace("SET client_encoding = 'UTF8';\n", "")


def without_table_description(path: str, text: str) -> str:
    """Remove from a schema.sql the comment that explains the table, which a standalone inbox omits."""
    if not path.endswith("schema.sql"):
        return text
    return re.sub(r"-- Each row is a marker.*\n(?:-- .*\n)*--\n", "", text)
