"""Execute T-SQL queries and row changes on SQLite."""

import re
import sqlite3
from datetime import UTC, datetime, timedelta
from uuid import UUID

from tests.databases.sql_server.server.responses import Rows, ServerError

_TO_SQLITE = (
    (r" WITH \([A-Z, ]+\)", ""),
    (r"DATEADD\((\w+),", r"DATEADD('\1',"),
    (r"\b(?:LEN|datalength)\(", "length("),
    (r"\(max\)", ""),
    (r"COLLATE Latin1_General_100_BIN2", "COLLATE BINARY"),
    (r"OFFSET (\S+) ROWS\s+FETCH FIRST (\S+) ROWS ONLY", r"LIMIT \2 OFFSET \1"),
    (r"SELECT TOP (\d+) ((?:[^()]|\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\))*)", r"SELECT \2 LIMIT \1"),
    (r"(?s) OUTPUT (?:inserted|deleted)\.(\S+)(.*)", r"\2 RETURNING \1"),
)
_NAME_OR_LITERAL = re.compile(
    r"\[(?P<bracketed>(?:[^\]]|\]\])*)\]|N?'(?P<text>(?:[^']|'')*)'|\b0x(?P<hex>[0-9a-fA-F]*)"
)
sqlite3.register_converter("UUID_TEXT", lambda value: UUID(value.decode()))


def extract_literals(batch, parameters):
    """Replace each string or binary literal with a new entry of `parameters`, so that it is never read as SQL."""

    def extract(match):
        if match["bracketed"] is not None:
            return f"[{match['bracketed'].replace(']]', '_')}]"  # SQLite cannot escape a bracket.
        name = f"literal{len(parameters)}"
        if match["hex"] is not None:
            parameters[name] = bytes.fromhex(match["hex"])
        else:
            # A backslash continues the line.
            parameters[name] = re.sub(r"\\\r?\n", "", match["text"].replace("''", "'"))
        return f"@{name}"

    return _NAME_OR_LITERAL.sub(extract, batch)


class Storage:
    """One session's rows. Its transaction starts at the first write, so that readers see the latest commits."""

    def __init__(self, database):
        self._database = database
        self._sqlite = database.connect()
        self._sqlite.create_function("SYSUTCDATETIME", 0, lambda: str(datetime.now(UTC).replace(tzinfo=None)))
        self._sqlite.create_function("DATEADD", 3, _dateadd)
        self.commit = self._sqlite.commit
        self.close = self._sqlite.close

    def begin(self):
        if not self._sqlite.in_transaction:
            self._sqlite.execute("BEGIN IMMEDIATE")
            self._sqlite.execute("SAVEPOINT start")

    def rollback(self, savepoint=None):
        """Undo the writes but keep the counters, because an IDENTITY value is never reused."""
        if not self._sqlite.in_transaction and not savepoint:
            return
        counters = self._sqlite.execute("SELECT name, seq FROM sqlite_sequence").fetchall()
        self.execute(f"ROLLBACK TO {savepoint or 'start'}")
        self._sqlite.execute("DELETE FROM sqlite_sequence")
        self._sqlite.executemany("INSERT INTO sqlite_sequence VALUES (?, ?)", counters)
        if not savepoint:
            self.commit()

    def execute(self, sql, parameters=()):
        """Return the result set if there is one, the row count, and the last generated id."""
        self._check(sql)
        for pattern, replacement in _TO_SQLITE:
            sql = re.sub(pattern, replacement, sql)
        try:
            cursor = self._sqlite.execute(sql, parameters)
            rows = cursor.fetchall()
        except sqlite3.Error as error:
            raise self._server_error(str(error), sql) from None
        if cursor.description is None:
            return None, cursor.rowcount, cursor.lastrowid
        return Rows([column[0] for column in cursor.description], rows), len(rows), cursor.lastrowid

    def _check(self, sql):
        """Reject what SQL Server rejects and SQLite would accept."""
        if "DATEADD(second, NULL" in sql:
            raise ServerError(8116, "Argument data type NULL is invalid for argument 2 of dateadd function.")
        if output := re.match(r"(INSERT|UPDATE|DELETE)(?: INTO| FROM)? \[(\w+)\].* OUTPUT ", sql):
            triggers = "SELECT 1 FROM sqlite_master WHERE type = 'trigger' AND instr(sql, ?) AND tbl_name = ?"
            if self._sqlite.execute(triggers, output.groups()).fetchall():
                raise ServerError(334, "The target table of the DML statement cannot have any enabled triggers.")

    def _server_error(self, text, sql):
        if inbox := re.match(r"UNIQUE constraint failed: ([Ii]nbox)\.", text):
            settings = self._database.settings()
            key, table = settings["key_name"], f"dbo.{inbox[1]}"
            if settings.get("key_is_constraint"):
                violation = f"Violation of UNIQUE KEY constraint '{key}'."
                return ServerError(2627, f"{violation} Cannot insert duplicate key in object '{table}'.")
            return ServerError(2601, f"Cannot insert duplicate key row in object '{table}' with unique index '{key}'.")
        if text.startswith("UNIQUE constraint failed"):
            return ServerError(2627, "Violation of UNIQUE KEY constraint 'other'. Cannot insert duplicate key.")
        if text.startswith("no such savepoint"):
            return ServerError(6401, "No transaction or savepoint of that name was found.")
        return ServerError(50000, f"{text}: {sql}"[:400])


def _dateadd(unit, number, moment):
    if number is None:
        return None
    if abs(number) >= 2**31:
        raise OverflowError
    return str(datetime.fromisoformat(moment) + timedelta(**{f"{unit}s": number}))
