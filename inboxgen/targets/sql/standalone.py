"""The statements of a delivery with `runtime: none`, for `statements.sql`. Tests compare them with what is sent."""

from __future__ import annotations

from typing import Any

import sqlalchemy as sa

from inboxgen.dialects.drivers import TransactionCheck, drivers_checked_by, drivers_for
from inboxgen.dialects.mssql.standalone import XACT_ABORT
from inboxgen.dialects.postgresql.standalone import HAS_NO_TRIGGER, IS_OLDER, VIEW_DEFAULTS
from inboxgen.model import Dialect, Inbox
from inboxgen.runtime.databases.mssql import TRANCOUNT
from inboxgen.runtime.features.extra_columns import USES_UTF8
from inboxgen.runtime.parameters import KeyParameter
from inboxgen.targets.sql.compiler import readable_sql
from inboxgen.targets.sql.runtime_objects import build_inbox

CHECK_ENCODINGS = "Only before an extra value that is not ASCII: can the database store every character?"


def standalone_statements(inbox: Inbox, dialect: Dialect) -> dict[str, str]:
    """Return each statement's SQL by its comment."""
    core = build_inbox(inbox, dialect)
    table, names = core.table, inbox.table
    database = core.backends[dialect].database
    key = [table.c[name] for name in inbox.dedup_columns]
    fields = {column.column: column.field for column in inbox.key} | {names.consumer: "consumer"}
    extra = {column.column: column.field for column in names.extra}

    insert = sa.insert(table).returning(table.c[names.id]) if dialect is Dialect.MSSQL else database.insert(table, key)
    insert = insert.values({names.received_at: database.now(), names.processed_at: database.now()}).inline()
    claim = readable_sql(insert, dialect, fields | extra, [*inbox.dedup_columns, *extra])
    parameter = KeyParameter if "pymssql" in inbox.drivers else sa.BindParameter
    matches = [column == parameter(column.name, required=True) for column in key]
    query: sa.Select[Any] = sa.select(table.c[names.id]).where(*matches)
    if dialect is Dialect.POSTGRESQL:
        query = query.with_only_columns(sa.or_(sa.text(IS_OLDER), sa.text(HAS_NO_TRIGGER))).with_hint(table, "ONLY")
        query = sa.select(query.label("is_proven")).select_from(sa.text(VIEW_DEFAULTS))
    else:
        query = database.lookup(query, table)
    find = readable_sql(query, dialect, fields)

    if dialect is Dialect.MSSQL:
        confirm = TRANCOUNT.where(*matches, table.c[names.id] == sa.bindparam(names.id))
        statements = {
            "Read the marker before the claim, and after a rejected one.": find,
            "Claim a message.": claim,
            "After a unique violation: has XACT_ABORT ended the transaction?": XACT_ABORT,
            "Before COMMIT. Must return 1.": readable_sql(confirm, dialect, fields | {names.id: "id"}),
        }
        if inbox.caller_transaction:
            statements["The same, for a transaction without a new marker."] = "SELECT @@TRANCOUNT"
        return statements
    statements = {"Claim a message.": claim, "Read the marker after a rejected claim.": find}
    if dialect is Dialect.POSTGRESQL and names.extra:
        statements[CHECK_ENCODINGS] = USES_UTF8
    drivers = drivers_checked_by(TransactionCheck.SAVEPOINT, drivers_for(dialect, inbox.drivers))
    if dialect is Dialect.POSTGRESQL and drivers:
        statements[f"Detect an aborted transaction before COMMIT ({' and '.join(drivers)} only)."] = "SELECT 1"
    return statements
