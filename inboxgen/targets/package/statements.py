"""The context of `package/statements.py.j2`."""

from __future__ import annotations

from dataclasses import dataclass

from inboxgen.dialects.mssql.statements import AFTER_CLAIM, BEFORE_CLAIM


@dataclass(frozen=True)
class StatementsContext:
    """The lines of Transact-SQL that surround a claim on SQL Server.

    With a `sole_dialect`, `CLAIM` and `FIND` are statements instead of dictionaries by dialect.
    """

    sole_dialect: str | None = None
    mssql_before_claim: tuple[str, ...] = BEFORE_CLAIM
    mssql_after_claim: tuple[str, ...] = AFTER_CLAIM
