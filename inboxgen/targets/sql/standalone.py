"""The statements of a delivery with `runtime: none`, for `statements.sql`. Tests compare them with what is sent."""

from __future__ import annotations

import re

from inboxgen.dialects.layout import INDENT
from inboxgen.model import MYSQL_DIALECTS, Dialect, Inbox
from inboxgen.targets.sql.compiler import readable_sql
from inboxgen.targets.sql.runtime_objects import build_inbox

CHECK_ENCODINGS = "Only before an extra value that is not ASCII: can the database store every character?"

# A comment says when its statement runs, and then what each result means.
_CLAIM = """\
Claim a message: insert its marker, in the transaction that does the message's work.
  1 row inserted: the message is new.
  {rejection}: the claim is rejected. The next statement checks whether the message is a duplicate."""
_NO_MARKER = """\
there is no marker. The claim is tried once more, because a purge may have just deleted it.
    A second miss fails the delivery: a trigger, another unique key or a changed collation is rejecting the claim."""
_FIND = f"""\
Read the marker after a rejected claim.
  A row: the message is a duplicate.
  No row: {_NO_MARKER}"""
_PROVE = f"""\
After a rejected claim, check that the marker exists, and that no trigger wrote it during the claim.
  true: the message is a duplicate. The marker is older than this transaction (age(xmin) > 0), or the table has
    no BEFORE INSERT row trigger. In tgtype, 7 means FOR EACH ROW (1), BEFORE (2) and INSERT (4).
  false: such a trigger may have written the marker, so the delivery fails.
  NULL: {_NO_MARKER}
ONLY leaves out child tables, to which a trigger could have written. The last line matters only during a rename,
when the table's name belongs to a view: it supplies the xmin and tableoid that a view lacks."""
_CLAIM_BATCH = """\
Claim a batch (not with pg8000). The arrays are sorted by key, because batches in different orders would deadlock.
  A row: that message is new.
  No row for a message: its claim is rejected. The next statement checks whether it is a duplicate."""
_PROVE_BATCH = """\
Check the marker of each rejected message of a batch.
  true: the message is a duplicate.
  false: a trigger may have written the marker, so the batch fails.
  NULL: there is no marker, so the message is claimed by itself, as above."""
_ENCODINGS = f"""\
{CHECK_ENCODINGS}
  true: the value keeps those characters.
  false: they are stored as backslash escapes."""
_IS_ABORTED = """\
Detect an aborted transaction before COMMIT ({drivers} only).
  1: the transaction can commit.
  An error: an earlier statement failed, so COMMIT would roll back. The delivery fails."""

_MSSQL_FIND = f"""\
Read the marker before the claim, and after a rejected one.
  A row: the message is a duplicate.
  No row, before the claim: the claim follows.
  No row, after it: {_NO_MARKER}"""
_MSSQL_CLAIM = """\
Claim a message: insert its marker, in the transaction that does the message's work.
  An id: the message is new.
  A unique violation (error 2601 or 2627), or no row: the claim is rejected, and the marker is read again."""
_MSSQL_XACT_ABORT = """\
After a unique violation, check whether the session has SET XACT_ABORT ON, which is the bit 16384 of @@OPTIONS.
  0: it is off, so the transaction is still open.
  16384: it is on, so the violation has ended the transaction. The connection is discarded, and the delivery fails."""
_MSSQL_CONFIRM = """\
Before COMMIT, check that the transaction still has its marker, and is not nested.
  1: the transaction can commit.
  No row: a rollback has removed the marker, so the delivery fails.
  Another number: COMMIT would not commit the marker together with the work, so the delivery fails."""
_MSSQL_DEPTH = """\
The same check, for a transaction without a new marker.
  1: the transaction can commit.
  Another number: it has ended or is nested, so the delivery fails."""

_BEFORE_BATCH_CLAUSE = re.compile(r" (?=SELECT unnested|WITH ORDINALITY|\(SELECT NULL|ORDER BY|ON CONFLICT)")
# The first group skips a quoted name.
_BEFORE_MSSQL_CLAUSE = re.compile(r"(\[(?:[^\]]|\]\])*\])| (?=OUTPUT |VALUES )")


def standalone_statements(inbox: Inbox, dialect: Dialect) -> dict[str, str]:
    """Return each statement's SQL by its comment."""
    core = build_inbox(inbox, dialect)
    backend, names = core.backends[dialect], inbox.table
    fields = {column.column: column.field for column in inbox.key} | {names.consumer: "consumer"}
    extra = {column.column: column.field for column in names.extra}
    rejection = "A duplicate-key error (1062)" if dialect in MYSQL_DIALECTS else "No row inserted"
    claim = readable_sql(backend.claim, dialect, fields | extra, [*inbox.dedup_columns, *extra])
    return {
        _CLAIM.format(rejection=rejection): claim,
        _FIND: readable_sql(backend.find_in_transaction, dialect, fields),
    }


def _indent_subquery(sql: str) -> str:
    """Format `SELECT (subquery) FROM ...`, so that each FROM is aligned with its own SELECT."""
    first, *clauses, outer_from = sql.removeprefix("SELECT ").split("\n")
    return "\n".join(("SELECT", INDENT + first, *(f"{INDENT} {clause}" for clause in clauses), outer_from))
