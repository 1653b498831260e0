"""Deployment notes: whether the migration or the code goes first, and how the previous release is affected.

Blank lines separate paragraphs. `inboxgen new` prints the first paragraph, so it must state the deployment order.
"""

from collections.abc import Iterable, Sequence

from inboxgen.dialects import DATABASES
from inboxgen.dialects.alter import RebuildsTable
from inboxgen.model import Dialect

CREATE = """\
Migrate first, then deploy the code. This revision creates the inbox.

Stop the consumers before a downgrade.
"""

ADOPT = """\
Migrate first, then deploy the code. This revision adopts an existing table as the inbox, and keeps its rows.

Existing writers keep working, but get a unique violation if they insert the same key twice. \
The downgrade keeps the table and the key.
"""

ADOPT_WITH_TABLES = """
It creates the inbox's other tables unless they exist. The downgrade keeps those too.
"""

ADOPT_WITH_EXTRA = """
It adds the extra columns unless they exist with the same definition, which briefly locks the table. The downgrade \
keeps them if they could have existed before.
"""

ADOPT_WITH_COLUMNS = """
It adds the columns for consumer options unless they exist, which briefly locks the table. The downgrade keeps them \
if they could have existed before.
"""

SWAP = """\
Migrate first, then deploy the code. Uniqueness is enforced throughout.

The previous release keeps working.
"""

ADD_KEY_COLUMN = """\
Migrate first, then deploy the code. Run `inboxgen new ... --settled` once every instance runs the new code. Unless \
the backfill is the true value of every older marker, also wait until those have expired.

Until then, both unique keys are enforced, and the previous release keeps working.
"""

SETTLE_KEY_COLUMN = """\
Migrate once every instance runs the new code. This revision drops the old unique key.

The previous release then fails on every message, and may dead-letter it.
"""

REMOVE_KEY_COLUMN = """\
Migrate first, then deploy the code. Run `inboxgen new ... --settled` once every instance runs the new code.

The previous release keeps working, but fails on a message that differs from a marker only in the removed column. \
The new code reports such a message as a duplicate.
"""

DROP_KEY_COLUMN = """\
Migrate once every instance runs the new code. This revision drops the old unique key and the removed column.

The previous release then fails on every message, and may dead-letter it. The downgrade does not restore the values.
"""

WIDEN = """\
Migrate first, then deploy the code, which stores keys that did not fit before.

The previous release keeps working, and still rejects such keys.
"""

WIDEN_EXTRA = """\
Migrate first, then deploy the code, which stores longer values.

The previous release keeps working. Deploy it before a downgrade, which can truncate the longer values.
"""

NARROW = """\
Code first: the new code rejects keys that no longer fit. Migrate once every instance runs the new code.

The previous release then fails on such a key, and does not acknowledge the message.
"""

ONE_TABLE = "If both names are one table, it stays in place and needs no alias.\n"

OTHER_SCHEMA = "The schema must exist.\n"

DROP_OLD_NAME = """\
Migrate once every instance runs the new code. This revision drops the alias for the table's old name.

The previous release then fails on every message and acknowledges none.
"""

ADD_OPTIONAL = """\
Migrate first, then deploy the code.

The previous release keeps working and ignores the additions.
"""

REPLACE_OPTIONAL = """\
Migrate first, then deploy the code. Once every instance runs it, run `inboxgen new ... --settled` to drop the \
columns or tables that the spec no longer needs.

The previous release keeps working and ignores the additions.
"""

STAGE_CLAIMS = """\
Two releases are needed. Migrate first, then deploy the first release, which recognizes unfinished claims but \
still runs {names} in the marker's transaction. Once every instance runs it, `inboxgen new ... --settled` generates \
the second release, which needs no migration beforehand.

Older instances must not run beside the second release: they would acknowledge an unfinished claim as processed.
"""

DROP_OPTIONAL = """\
Migrate once every instance runs the new code. This revision drops the columns or tables that the spec no longer \
needs, including their data.

The previous release then fails wherever it uses them.
"""

ADD_DIALECT = """\
Migrate first, then deploy the code. This revision creates the inbox on {titles} and does nothing on other databases.

Stop the consumers before a downgrade.
"""

_TABLE_COPY = "The copy needs as much free disk space as the table. Purge beforehand, but not meanwhile."

PARTITION = f"""\
Migrate first, then deploy the code. Consumers wait while the markers are copied.

The previous release keeps working. {_TABLE_COPY}
"""

DISTRIBUTE = f"""\
Code first: the new code works before and after this revision. Apply any earlier revisions, deploy the code, then \
apply this one. Consumers wait while the markers are copied.

The previous release still deduplicates, but Citus rejects its `purge` and `sweep`. {_TABLE_COPY}
"""

UPGRADE_SCHEMA = """\
Migrate first, then deploy the regenerated code: this version of inboxgen needs additions to the schema.

The previous release keeps working. Deploy it before a downgrade, which drops any added columns.
"""

UPGRADE_ADOPTED_TABLE = """
It also adds the nullable columns and indexes that the generated code needs. The downgrade drops those.
"""


def rename_table(dialects: Sequence[Dialect], old_name: str, *, renames_columns: bool) -> str:
    """Return the notes for renaming or moving the table."""
    return (
        "Migrate first, then deploy the code. Once every instance runs it, run `inboxgen new ... --settled`."
        f"{_stop_first(dialects)}\n\n"
        f"{_alias_note(dialects, old_name, renames_columns=renames_columns)}\n"
    )


def rename_columns(dialects: Sequence[Dialect], name: str, temporary_name: str) -> str:
    """Return the notes for the first release of a column rename."""
    return (
        "Two releases are needed. Migrate first, then deploy the code. Once every instance runs it, "
        f"`inboxgen new ... --settled` generates the second release.{_stop_first(dialects)}\n\n"
        f"Until then, the table is named {temporary_name}. {_alias_note(dialects, name, renames_columns=True)}\n"
    )


def restore_table_name(dialects: Sequence[Dialect], name: str, temporary_name: str) -> str:
    """Return the notes for the second release of a column rename."""
    return (
        "Wait until no instance uses the old column names: it would fail on every message. Migrate first, then deploy "
        "the second release. Once every instance runs it, run `inboxgen new ... --settled`."
        f"{_stop_first(dialects)}\n\n"
        f"The table is named {name} again. {_alias_note(dialects, temporary_name, renames_columns=False)}\n"
    )


def database_names(dialects: Iterable[Dialect]) -> str:
    """List one or more databases in the form "A, B and C"."""
    *others, last = (DATABASES[dialect].title for dialect in dialects)
    return f"{', '.join(others)} and {last}" if others else last


def _stop_first(dialects: Sequence[Dialect]) -> str:
    """Return the sentence for the databases on which a renamed table has no alias, if there are any."""
    without_alias = [dialect for dialect in dialects if isinstance(DATABASES[dialect], RebuildsTable)]
    return f" On {database_names(without_alias)}, stop the previous release first." if without_alias else ""


def _alias_note(dialects: Sequence[Dialect], alias: str, *, renames_columns: bool) -> str:
    """Describe how the previous release reaches a renamed table, on these dialects only."""
    groups: dict[str, list[Dialect]] = {}
    for dialect in dialects:
        database = DATABASES[dialect]
        if isinstance(database, RebuildsTable):
            note = "the previous release cannot find the table and acknowledges no messages."
        elif database.has_synonyms and not renames_columns:
            note = f"the previous release keeps working through the synonym {alias}."
        else:
            note = f"the previous release keeps working through the view {alias}."
        if database.ddl_commits:
            note += " Until the view exists, its messages fail and are redelivered."
        groups.setdefault(note, []).append(dialect)
    return " ".join(f"On {database_names(group)}, {note}" for note, group in groups.items())
