"""The names that every template of the generated package can use."""

from dataclasses import dataclass

from inboxgen.dialects import DATABASES, databases_of
from inboxgen.model import Api, Consumer, Dialect, Effect, Inbox, Table
from inboxgen.model.partitions import table_prefix


@dataclass(frozen=True)
class SharedContext:
    """The context that each package template gets in addition to its own."""

    inbox: Inbox

    @property
    def is_async(self) -> bool:
        """Whether the spec has `api: async`."""
        return self.inbox.api is Api.ASYNC

    @property
    def io(self) -> str:
        """The suffix of the modules in `_core` that do I/O in the spec's style."""
        return "async" if self.is_async else "sync"

    @property
    def golden(self) -> str:
        """The directory of the generated SQL files."""
        return f"{self.inbox.golden_folder}/"

    # The application's sessions

    @property
    def handler_session(self) -> str:
        """The annotation of the session that a handler receives."""
        if self.inbox.app and self.inbox.app.session_class:
            return "AppSession"
        return "AsyncSession" if self.is_async else "Session"

    @property
    def default_sessions(self) -> str:
        """The default of an entry point's `sessions` parameter, with its equals sign, or "" if it is required."""
        return " = app_sessions" if self.inbox.app and self.inbox.app.sessions else ""

    @property
    def has_context(self) -> bool:
        """Whether the spec has `app.context` or `app.flask`."""
        return bool(self.inbox.app and (self.inbox.app.context or self.inbox.app.flask))

    # Databases and drivers

    @property
    def dialects(self) -> set[str]:
        """The dialects, as the spec names them."""
        return {str(dialect) for dialect in self.inbox.dialects}

    @property
    def drivers(self) -> set[str]:
        """The drivers, as the spec names them."""
        return set(self.inbox.drivers)

    @property
    def mssql(self) -> bool:
        """Whether the spec includes SQL Server."""
        return Dialect.MSSQL in self.inbox.dialects

    @property
    def partition_prefix(self) -> str:
        """The text before the number in the name of a hash partition."""
        return table_prefix(self.inbox)

    @property
    def fault_modules(self) -> list[str]:
        """The modules in `runtime/claims/` that classify the dialects' errors."""
        return sorted({DATABASES[dialect].fault_module for dialect in self.inbox.dialects})

    @property
    def required_grants(self) -> dict[str, str]:
        """The privileges that the runtime requires, by SQLAlchemy dialect name."""
        databases = databases_of(self.inbox.dialects)
        return {
            name: "; ".join(database.consumer_grants(self.inbox))
            for database in databases
            for name in database.url_names
        }

    # Tables

    @property
    def table(self) -> Table:
        """The marker table."""
        return self.inbox.table

    @property
    def table_key(self) -> str:
        """The marker table's key in `MetaData.tables`."""
        return self._metadata_key(self.table.name)

    @property
    def binary_key_fields(self) -> tuple[str, ...]:
        """The fields of the key whose values are bytes."""
        return tuple(column.field for column in self.inbox.key if column.type.kind == "bytes")

    @property
    def optional(self) -> dict[str, str]:
        """The names of the marker table's optional columns, by field."""
        return {column.field: column.column for column in self.table.optional}

    @property
    def claims(self) -> dict[str, str]:
        """The names of the columns that track an external effect, by field. Empty if the table has none."""
        columns = {column.field: column.column for column in self.inbox.claim_columns}
        return {"received_at": self.table.received_at, **columns} if columns else {}

    @property
    def stored_names(self) -> dict[str, str]:
        """The name of each consumer in the tables, by its name in the spec."""
        return {consumer.name: consumer.stored_name for consumer in self.inbox.consumers}

    # Features

    @property
    def external(self) -> list[Consumer]:
        """The consumers whose effect is outside the database."""
        return [consumer for consumer in self.inbox.consumers if consumer.is_external]

    @property
    def has_tenant_keys(self) -> bool:
        """Whether the idempotency keys of new claims include the tenant."""
        return self.table.per_tenant and not self.inbox.keeps_legacy("tenant_idempotency_keys")

    @property
    def has_accepted_claims(self) -> bool:
        """Whether `replay --accept-payload` can claim an external effect under a derived consumer name."""
        return bool(self.inbox.letters) and any(consumer.fingerprint for consumer in self.external)

    @property
    def batches(self) -> list[Consumer]:
        """The consumers that accept batches."""
        return [consumer for consumer in self.inbox.consumers if consumer.batch]

    @property
    def natural(self) -> bool:
        """Whether a consumer is naturally idempotent, and so writes no marker."""
        return any(consumer.effect is Effect.NATURAL for consumer in self.inbox.consumers)

    @property
    def fingerprints(self) -> bool:
        """Whether a consumer compares payload fingerprints."""
        return any(consumer.fingerprint for consumer in self.inbox.consumers)

    @property
    def results(self) -> list[str]:
        """The names of the classes that handlers return."""
        return sorted({consumer.result.name for consumer in self.inbox.consumers if consumer.result})

    @property
    def ignores_older(self) -> bool:
        """Whether the inbox has a table of entity versions."""
        return bool(self.inbox.versions)

    @property
    def offset_consumers(self) -> list[Consumer]:
        """The consumers of a Kafka worker whose versions are offsets."""
        return [consumer for consumer in self.inbox.consumers if self.inbox.transport and consumer.orders_by_offset]

    @property
    def ignores_types(self) -> bool:
        """Whether a consumer ignores tombstones or some types of messages."""
        return any(consumer.ignore or consumer.ignores_tombstones for consumer in self.inbox.consumers)

    def _metadata_key(self, name: str) -> str:
        return f"{self.table.schema}.{name}" if self.table.schema else name
