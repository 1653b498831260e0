"""The ways in which a failed check raises its error. templates/revision/reason.j2 gets the reason out of each."""

import re
from collections.abc import Iterable

from inboxgen.model import MYSQL_DIALECTS, Dialect

# The name of each kind of refusal, and a pattern for its SQL.
_KINDS = {
    Dialect.POSTGRESQL: {"raise": "RAISE ", "detail": "USING DETAIL"},
    Dialect.SQLITE: {"constraint": r"CHECK \(NOT ", "json_path": r"json_type\("},
    Dialect.MSSQL: {"throw": "THROW "},
    # Before a long name, the literal ends after DO and continues on the next line.
    **{dialect: {"unknown_column": "'DO [`']", "invalid_setting": "SET sql_notes"} for dialect in MYSQL_DIALECTS},
}


def refusals_in(dialect: Dialect, statements: Iterable[str]) -> set[str]:
    """Return the kinds of refusal that the statements contain."""
    return {kind for sql in statements for kind, pattern in _KINDS[dialect].items() if re.search(pattern, sql)}
