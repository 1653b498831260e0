"""Online index builds on SQL Server, for `mssql: {online: true}`.

A transaction keeps its schema locks until it ends, so a build after an ALTER TABLE would still block writers. Each
build therefore runs between two transactions. See
https://learn.microsoft.com/sql/relational-databases/indexes/guidelines-for-online-index-operations.
"""

from dataclasses import replace

from inboxgen.dialects.mssql.blocks import IndexBuild, refuse_if
from inboxgen.dialects.steps import OutsideTransaction, Steps

_LOCKS = (
    "Indexes are built online, between two transactions that block readers and writers. After an error or a lock "
    "timeout (5 seconds), earlier steps stay committed; run it again."
)
# Engine edition 2 is Standard or Web, and 4 is Express.
_REQUIRE_EDITION = refuse_if(
    "CAST(SERVERPROPERTY('EngineEdition') AS int) IN (2, 4)",
    "no_online_builds",
    "Online index builds need Enterprise edition, Developer edition or Azure SQL. Remove `online` from the spec "
    "and run `inboxgen new SPEC --amend`.",
)


def with_online_builds(steps: Steps) -> Steps:
    """Return `steps` with each index built online."""
    if not any(isinstance(statement, IndexBuild) for statement in steps.statements):
        return steps
    statements = tuple(
        OutsideTransaction(sql.online) if isinstance(sql, IndexBuild) else sql for sql in steps.statements
    )
    return replace(steps, statements=(_REQUIRE_EDITION, *statements), locks=_LOCKS)
