"""The context of `operations/probe.py.j2`."""

from dataclasses import dataclass, fields

from inboxgen.dialects import databases_of
from inboxgen.dialects.checks import check_builder, checked_tables
from inboxgen.model import Dialect, Inbox
from inboxgen.runtime.operations.probe.builder import CheckBuilder
from inboxgen.runtime.operations.probe.checks import Check
from inboxgen.runtime.operations.probe.tables import FormerKey, Table, Tables, TextKey
from inboxgen.targets.package.samples import samples
from inboxgen.targets.rendering.render import python_block, python_literal


@dataclass(frozen=True)
class ProbeContext:
    """The checks of the `probe` command, and the test message of `probe --live`."""

    inbox: Inbox

    @property
    def checked_tables(self) -> str:
        """The expression that describes the inbox's tables."""
        return _constructor_call(checked_tables(self.inbox))

    @property
    def builders(self) -> dict[str, str]:
        """The expression that creates each dialect's `CheckBuilder`."""
        return {
            str(database.dialect): _constructor_call(check_builder(self.inbox, database))
            for database in databases_of(self.inbox.dialects)
        }

    @property
    def migration_fix(self) -> str:
        """The fix for a table that is missing or lacks columns."""
        migrations = self.inbox.migrations
        if not migrations.enabled:
            return "Apply the remaining migration scripts"
        return migrations.upgrade_command

    @property
    def key_arguments(self) -> list[str]:
        """The arguments of `MessageKey`, as expressions of a UUID variable named `message`."""
        return samples(self.inbox)

    @property
    def tests_dead_letter_sequence(self) -> bool:
        """Whether to insert a test dead letter. Only PostgreSQL hides a sequence from the consumers' user."""
        return self.inbox.dead_letter_table is not None and Dialect.POSTGRESQL in self.inbox.dialects


def _constructor_call(settings: CheckBuilder | Tables | Table | TextKey | FormerKey) -> str:
    """Return the call that creates `settings`, without the arguments that have their default."""
    arguments = [
        f"{field.name}={_expression(value)}"
        for field in fields(settings)
        if (value := getattr(settings, field.name)) != field.default
    ]
    return f"{type(settings).__name__}({', '.join(arguments)})"


def _expression(value: object) -> str:
    match value:
        case Tables():
            return "_TABLES"  # All dialects share this constant.
        case Table() | TextKey() | FormerKey():
            return _constructor_call(value)
        case Check():
            # A multiline query starts on a new line, so that its lines align in the literal.
            parts = (value.name, value.query, value.fix, value.only_if)
            texts = [f"\n{text}" if "\n" in text else text for text in parts if text]
            return f"Check({', '.join(map(python_block, texts))})"
        case tuple():
            return f"[{', '.join(map(_expression, value))}]"
        case _:
            return python_literal(value)
