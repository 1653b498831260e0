"""Deployment notes: whether the migration or the code goes first, and how the previous release is affected.

Blank lines separate paragraphs. `inboxgen new` prints the first paragraph, so it must state the deployment order.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from inboxgen.dialects import DATABASES
from inboxgen.dialects.alter import RebuildsTable
from inboxgen.model import Dialect

CREATE = """\
Migrate first, then deploy the code. This revision creates the inbox.

Instances that do not use the inbox are unaffected. Instances that do fail on every message until the table exists.
"""

ADOPT = """\
Migrate first, then deploy the code. This revision adopts an existing table as the inbox: it keeps the rows and adds \
the deduplication key. It aborts if the table does not match the spec, could reject valid claims, or has duplicate keys.

Existing writers keep working, but get a unique violation if they insert the same key twice.

The downgrade keeps both the table and the key.
"""

SWAP = """\
Migrate first, then deploy the code. The new unique key is created before the old one is dropped, so uniqueness is \
always enforced.

Instances running the previous release are unaffected: they look up the marker whichever key rejects a claim.
"""

ADD_KEY_COLUMN = """\
Migrate first, then deploy the code. Run `inboxgen new ... --settled` to generate the contract migration once every \
instance runs the new code and the markers of the previous release are older than the retention period.

Instances running the previous release keep working, because the new column has a default. Both unique keys are \
enforced until the contract migration. Until then, a message that differs from an existing marker only in the new \
column raises RefusedWithoutMarker: it is neither acknowledged as a duplicate nor processed twice. A generated worker \
dead-letters such messages. Replay or resend them after the contract migration.

The downgrade drops the column and its values, so stop the instances that run the new code first.
"""

SETTLE_KEY_COLUMN = """\
Migrate once every instance runs the new code. This revision drops the old deduplication key. If markers with the \
backfill value are still within the retention period, it aborts and reports when they expire.

To skip that check: `alembic -x settle_inbox=<table> upgrade ...`.

An instance still running the previous release fails on every message and acknowledges none.

The downgrade aborts if the markers are not unique under the old key.
"""

REMOVE_KEY_COLUMN = """\
Migrate first, then deploy the code. Run `inboxgen new ... --settled` to drop the old key and the column once every \
instance runs the new code. This revision aborts if the markers are not unique under the new key.

Instances running the previous release keep working, but the new key is enforced immediately. If a message differs \
from an existing marker only in the removed column, the new code reports a duplicate, while the previous release \
raises an error and does not acknowledge it.
"""

DROP_KEY_COLUMN = """\
Migrate once every instance runs the new code. This revision drops the old deduplication key and the removed column, \
including its data.

An instance still running the previous release fails on every message and acknowledges none.

The downgrade restores the column, but not its data.
"""

WIDEN = """\
Migrate first, then deploy the code, which stores keys that did not fit before.

Instances running the previous release keep working. They still reject such keys, so only the new code can process \
those messages.

The downgrade aborts if a stored key does not fit the old type.
"""

NARROW = """\
Code first: the new code rejects keys that no longer fit. Migrate once every instance runs the new code. This \
revision aborts if a stored key does not fit the new type.

An instance still running the previous release gets a database error for such a key, and does not acknowledge the \
message.
"""

OTHER_SCHEMA = """
The target schema must already exist. `alembic check` inspects it only if env.py sets `include_schemas=True`.
"""

DROP_OLD_NAME = """\
Migrate once every instance runs the new code. This revision drops the alias for the table's old name.

An instance still running the previous release cannot find the table and acknowledges no messages.
"""

ADD_OPTIONAL = """\
Migrate first, then deploy the code.

Instances running the previous release keep working and ignore the additions.
"""

STAGE_CLAIMS = """\
Two releases are needed. Migrate first, then deploy the first release, which recognizes unfinished claims but \
still runs {names} in the marker's transaction. Once every instance runs it, `inboxgen new ... --settled` generates \
the second release, which commits the claim before it calls the handler. That release needs no migration.

Older instances can run alongside the first release, but not the second: they would mistake an unfinished claim for a \
processed message and acknowledge it. If the claim's worker then crashed, the message would be lost.
"""

DROP_OPTIONAL = """\
Migrate once every instance runs the new code. This revision drops the columns or tables that the spec no longer \
needs, including their data.

An instance still running the previous release fails on every message and acknowledges none.
"""

ADD_DIALECT = """\
Migrate first, then deploy the code. This revision creates the inbox on {titles} and does nothing on other databases.

Instances running the previous release are unaffected.
"""

_TABLE_COPY = """\
This revision replaces the marker table with a copy in one transaction, so deduplication has no gap. \
Deliveries that time out meanwhile are redelivered. The copy needs as much free disk space as the table. Purge \
beforehand to shorten the wait, but not during the migration.
"""

PARTITION = f"""\
Migrate first, then deploy the code. Consumers wait while the markers are copied.

{_TABLE_COPY}
Instances running the previous release keep working.
"""

DISTRIBUTE = f"""\
Code first: the new code works before and after this revision. Apply any earlier revisions, deploy the code, then \
apply this one. Consumers wait while the markers are copied.

{_TABLE_COPY}
The previous release still deduplicates, but Citus rejects its `purge` and `sweep`. Code from an older inboxgen also \
cannot complete external effects, or record versions and dead letters.
"""

UPGRADE_SCHEMA = """\
Migrate first, then deploy the regenerated code: this version of inboxgen needs additions to the schema.

Instances running the previous release keep working. A change that awaits `--settled` stays pending.

Deploy the previous release before you downgrade: the downgrade drops any added columns, with their values.
"""

UPGRADE_ADOPTED_TABLE = """
The only other changes are the nullable columns and indexes that the generated code needs. The downgrade drops those.
"""


def rename_table(dialects: Sequence[Dialect], old_name: str, *, renames_columns: bool) -> str:
    """Return the notes for renaming or moving the table."""
    return (
        "Migrate first, then deploy the code. Run `inboxgen new ... --settled` to retire the old name once every "
        "instance runs the new code.\n\n"
        f"{_alias_note(dialects, old_name, renames_columns=renames_columns)}\n"
    )


def rename_columns(dialects: Sequence[Dialect], name: str, temporary_name: str) -> str:
    """Return the notes for the first release of a column rename."""
    return (
        "Two releases are needed. Migrate first, then deploy the code. Run `inboxgen new ... --settled` to "
        "generate the second release once every instance runs the new code.\n\n"
        f"The old and the new code need different column names, so the table is named {temporary_name} until the "
        f"second release. {_alias_note(dialects, name, renames_columns=True)}\n"
    )


def restore_table_name(dialects: Sequence[Dialect], name: str, temporary_name: str) -> str:
    """Return the notes for the second release of a column rename."""
    return (
        "Wait until no instance uses the old column names. Migrate first, then deploy the second release. Run "
        f"`inboxgen new ... --settled` to retire the name {temporary_name} once every instance runs the new code.\n\n"
        f"This revision renames the table back to {name}. "
        f"{_alias_note(dialects, temporary_name, renames_columns=False)}\n\n"
        "An instance that still uses the old column names fails on every message and acknowledges none.\n"
    )


def database_names(dialects: Iterable[Dialect]) -> str:
    """List one or more databases in the form "A, B and C"."""
    *others, last = (DATABASES[dialect].title for dialect in dialects)
    return f"{', '.join(others)} and {last}" if others else last


def _alias_note(dialects: Sequence[Dialect], alias: str, *, renames_columns: bool) -> str:
    """Describe how the previous release reaches a renamed table, on these dialects only."""
    groups: dict[str, list[Dialect]] = {}
    for dialect in dialects:
        database = DATABASES[dialect]
        if isinstance(database, RebuildsTable):
            note = "stop the previous release first: it cannot find the table and acknowledges no messages."
        elif renames_columns:
            note = f"the previous release keeps working through the view {alias}, which has the old column names."
        elif database.has_synonyms:
            note = f"the previous release keeps working through the synonym {alias}."
        else:
            note = f"the previous release keeps working through the view {alias}."
        if database.syntax.ddl_commits:
            note += " Messages that arrive between the rename and the creation of the view fail and are redelivered."
        groups.setdefault(note, []).append(dialect)
    return " ".join(f"On {database_names(group)}, {note}" for note, group in groups.items())
