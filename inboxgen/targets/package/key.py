"""The context of `package/key.py.j2` and `package/standalone/_types.py.j2`."""

from dataclasses import dataclass

from inboxgen.dialects import databases_of
from inboxgen.model import KEY_KINDS, Dialect, Inbox, KeyColumn, Kind
from inboxgen.targets.rendering.render import python_literal


@dataclass(frozen=True)
class KeyContext:
    """The fields of `MessageKey`, and how each is validated."""

    inbox: Inbox

    @property
    def is_kafka_position(self) -> bool:
        """Whether the key is a Kafka record's topic, partition and offset."""
        return {"topic", "partition", "offset"} <= {column.field for column in self.inbox.key}

    @property
    def fallback_field(self) -> str | None:
        """The field that stores the Kafka position when the message has no id."""
        if not self.inbox.fallback:
            return None
        return next(column.field for column in self.inbox.key if column.type.kind is Kind.STRING)

    @property
    def database_limits(self) -> list[str]:
        """The arguments of `KeyChecks`, which describe the values that the spec's databases cannot store unchanged."""
        arguments = []
        if Dialect.MSSQL in self.inbox.dialects:
            arguments.append("sql_server=True")
        if "pymssql" in self.inbox.drivers:
            arguments.append("pymssql=True")
        if self.database_ignoring_spaces:
            arguments.append(f"ignores_trailing_spaces={python_literal(self.database_ignoring_spaces)}")
        return arguments

    @property
    def database_ignoring_spaces(self) -> str | None:
        """The title of a database that ignores trailing spaces in the key, if the spec has one."""
        kinds = {column.type.kind for column in self.inbox.key}
        databases = databases_of(self.inbox.dialects)
        return next((database.title for database in databases if database.ignores_trailing_spaces & kinds), None)

    def check_for(self, column: KeyColumn) -> str:
        """Return the method of `KeyChecks` that validates `column`."""
        if self.is_kafka_position and column.field in ("partition", "offset") and column.type.kind is Kind.BIGINT:
            return "position"
        return "fixed_bytes" if column.fixed_length else KEY_KINDS[column.type.kind].check

    def builtin(self, name: str) -> str:
        """Return the name of a built-in type, qualified if a key field shadows it."""
        fields = [column.field for column in self.inbox.key] + [column.field for column in self.inbox.table.extra]
        return f"builtins.{name}" if name in fields else name

    def annotation(self, column: KeyColumn) -> str:
        """Return the Python type of the column's field."""
        return KEY_KINDS[column.type.kind].class_name
