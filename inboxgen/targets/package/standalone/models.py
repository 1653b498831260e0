"""The contexts of a standalone `models.py`, and of the modules that it imports."""

from dataclasses import dataclass, replace

from inboxgen.model import MYSQL_DIALECTS, Dialect, Inbox
from inboxgen.targets.package.models import Column, ModelsContext


@dataclass(frozen=True)
class StandaloneModelsContext(ModelsContext):
    """The marker's model, and what `with_inbox` must hide from Alembic."""

    source: str = "standalone/models"

    @property
    def columns(self) -> list[Column]:
        """The attributes of `Marker`, each with an explicit type."""
        return [replace(column, type=column.type or "TIMESTAMP") for column in self.marker_columns]

    @property
    def has_mysql_types(self) -> bool:
        """Whether a column has a variant for MySQL or MariaDB."""
        return any(dialect in MYSQL_DIALECTS for dialect in self.inbox.dialects)

    @property
    def keeps_existing_objects(self) -> bool:
        """Whether the table can have columns that the model lacks. A renamed table may have been adopted before."""
        return self.inbox.migrations.enabled and bool(self.inbox.table.was)

    @property
    def hides_identity(self) -> bool:
        """Whether the model's id is an identity column, although the table's may not be."""
        all_have_identities = set(self.inbox.dialects) <= {Dialect.POSTGRESQL, Dialect.MSSQL}
        return self.has_identity and (self.keeps_existing_objects or not all_have_identities)


def model_modules(inbox: Inbox) -> dict[str, ModelsContext]:
    """Return the context of `models.py`, and of the module that revisions import its types from."""
    models = StandaloneModelsContext(inbox)
    return {"models": models} | ({"column_types": ModelsContext(inbox)} if models.custom_types else {})
