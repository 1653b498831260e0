"""The spec changes to migrate, with the settings for the old and new replicas of each."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from tests.generator.changes import cases

ENGINES = cases.ENGINES
OWN_COLUMNS = ("consumer", "received_at", "processed_at")
BOTH = {"credit": "credit", "email": "email"}


@dataclass(frozen=True)
class Case:
    """A change from the spec `before` to the spec `after`.

    `old_calls` and `new_calls` map each release's consumers to the effect that they apply. `values` gives the type and
    format of each key column, in terms of the message number `n` and `third`, which is `n` modulo 3.

    `tables` are the qualified table names in successive releases, and `own_columns` are the consumer and timestamp
    columns after the change. On the databases in `stop_first`, replicas stop before the table is renamed.

    `moves` are the handlers that the user moves, and `first` is what the database owner runs beforehand. `settled` is
    the number of releases that `new --settled` writes. `privileges` are those that the runtime needs on the table.
    """

    name: str
    before: str
    after: str
    old_calls: Mapping[str, str] = field(default_factory=lambda: BOTH)
    new_calls: Mapping[str, str] = field(default_factory=lambda: BOTH)
    values: Mapping[str, str] = field(default_factory=lambda: {"message_id": "string:m{n}"})
    tables: tuple[str, ...] = ("inbox",)
    stop_first: tuple[str, ...] = ()
    engines: tuple[str, ...] = ENGINES
    moves: Mapping[str, str] = field(default_factory=dict)
    first: str = ""
    own_columns: tuple[str, str, str] = OWN_COLUMNS
    settled: int = 0
    privileges: str = "INSERT, SELECT"

    def table(self, release: int) -> str:
        """Return the table's name in a release, where 0 is the old release."""
        return self.tables[: release + 1][-1]


RENAMED = {"tables": ("inbox", "orders_markers"), "stop_first": ("sqlite",)}
EITHER = {"message_id": "string:m{n}", "event_id": "string:m{n}"}
EXTRA = {"message_id": "string:m{n}", "event_type": "string:type{third}", "source": "string:shop"}
KNOWN: Mapping[str, Mapping[str, Any]] = {
    "add_key_column": {"values": {"message_id": "string:m{n}", "tenant": "string:main"}},
    "add_key_column_to_alternate_key": {"values": {"message_id": "uuid:{n}", "tenant": "bigint:-1"}},
    "remove_key_column": {"values": {"message_id": "string:m{n}", "tenant": "uuid:{third}"}},
    "rename_table": RENAMED,
    "rename_table_with_alternate_key": RENAMED,
    "rename_columns": {
        **RENAMED,
        "values": {**EITHER, "tenant": "bigint:7"},
        "own_columns": ("handler", "received_at", "done_at"),
    },
    "rename_column": {"tables": ("inbox", "inbox_next", "inbox"), "stop_first": ("sqlite",), "values": EITHER},
    "move_to_schema": {"tables": ("inbox", "messaging.inbox"), "first": "CREATE SCHEMA messaging"},
    "transaction_to_external": {"settled": 1, "privileges": "INSERT, SELECT, UPDATE"},
    "external_to_transaction": {"privileges": "INSERT, SELECT, UPDATE"},
    "widen_extra_column": {"values": EXTRA},
    "replace_extra_column": {"values": EXTRA},
    "add_consumer": {"new_calls": {**BOTH, "erp_sync": "erp-sync"}},
    "remove_consumer": {"new_calls": {"credit": "credit"}},
    "rename_consumer": {"new_calls": {"credit": "credit", "letters": "email"}},
}


def _case(case: cases.Case, known: Mapping[str, Any]) -> Case:
    before, after = case.specs
    known = {"settled": case.settled, **known}
    return Case(case.name, before, after, engines=case.engines, moves=case.moves, **known)


# Adding a dialect is left out, because it has no old replicas.
CASES = {name: _case(case, KNOWN.get(name, {})) for name, case in cases.CASES.items() if name != "add_dialect"}
# A VARCHAR's length prefix grows from one byte to two above 255 bytes, which makes the server copy the table.
CASES["widen_key_by_a_byte"] = Case(
    "widen_key_by_a_byte", CASES["widen_key"].before.replace("string(100)", "string(40)"), CASES["widen_key"].before
)
PAIRS = [(name, engine) for name, case in CASES.items() for engine in case.engines]
CHANGED = [(name, engine) for name, engine in PAIRS if name not in cases.CASES or cases.CASES[name].revision]

_DEAD_LETTERS = "dead_letters: {max_failures: 3}\n"
# Changes whose checks also read the dead-letter table.
DEAD_LETTER_CASES = {
    name: Case(name, CASES[base].before + _DEAD_LETTERS, CASES[base].after + kept, settled=CASES[base].settled)
    for name, base, kept in (
        ("remove_claims_and_dead_letters", "external_to_transaction", ""),
        ("narrow_key_with_dead_letters", "narrow_key", _DEAD_LETTERS),
        ("remove_key_column_with_dead_letters", "remove_key_column", _DEAD_LETTERS),
    )
}

_WITHOUT_OUTBOX = CASES["add_consumer"].before + "messages: {Credited: {account: uuid}}\n"
_WITH_OUTBOX = _WITHOUT_OUTBOX + "outbox: {broker: own, publishes: {Credited: {to: credits}}}\n"
OUTBOX_CASES = {
    "add_outbox": Case("add_outbox", _WITHOUT_OUTBOX, _WITH_OUTBOX),
    "remove_outbox": Case("remove_outbox", _WITH_OUTBOX, _WITHOUT_OUTBOX, settled=1),
}
