"""The tested spec changes. Each is a directory of numbered specs in `tests/fixtures/changes`."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).parents[2] / "fixtures" / "changes"
ENGINES = ("sqlite", "postgresql", "mariadb", "mysql")


@dataclass(frozen=True)
class Case:
    """A spec change.

    `settled` is the number of `new --settled` runs that it needs, and `revision` is whether it has any DDL. `moves` are
    the handlers that the user has to move first.
    """

    name: str
    settled: int = 0
    revision: bool = True
    engines: tuple[str, ...] = ENGINES
    moves: Mapping[str, str] = field(default_factory=dict)

    @property
    def specs(self) -> tuple[str, ...]:
        """Return the specs in order."""
        return tuple(path.read_text() for path in sorted((ROOT / self.name).glob("*.yaml")))


CASES = {
    case.name: case
    for case in (
        Case("index_to_alternate_key"),
        Case("alternate_key_to_index"),
        Case("rename_dedup_key"),
        Case("same_name_other_kind"),
        Case("widen_key"),
        Case("narrow_key"),
        Case("ascii_to_string"),
        Case("string_to_ascii"),
        Case("add_key_column", settled=1),
        Case("add_key_column_to_alternate_key", settled=1),
        Case("remove_key_column", settled=1),
        Case("rename_table", settled=1),
        Case("rename_table_with_alternate_key", settled=1),
        Case("rename_columns", settled=1),
        Case("rename_column", settled=2),
        Case("move_to_schema", settled=1, engines=("postgresql",)),
        Case("add_options"),
        Case("remove_options", revision=False, settled=1),
        Case("widen_extra_column"),
        Case("replace_extra_column", settled=1),
        Case("add_dialect", engines=("mariadb",)),
        Case("remove_dialect", revision=False, engines=("sqlite", "postgresql")),
        # The second release of transaction_to_external changes only code.
        Case("transaction_to_external"),
        Case("external_to_transaction", settled=1, revision=False),
        Case("add_consumer", revision=False),
        Case("remove_consumer", revision=False),
        Case(
            "rename_consumer",
            revision=False,
            moves={"orders_inbox/handlers/email.py": "orders_inbox/handlers/letters.py"},
        ),
    )
}
