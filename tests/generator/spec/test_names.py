"""Derived names, name overrides and reserved names."""

from pathlib import Path

import pytest

from inboxgen.model import Dialect, Table
from tests.generator.spec.specs import codes, load

MSSQL = {"dialects": ["mssql"]}


def test_snake_case_naming(tmp_path: Path) -> None:
    assert load(tmp_path).table == Table(
        name="inbox", id="id", consumer="consumer", received_at="received_at", processed_at="processed_at",
        primary_key="pk_inbox", dedup_key="ix_inbox_message_id_consumer",
    )  # fmt: skip


def test_ef_core_naming(tmp_path: Path) -> None:
    inbox = load(tmp_path, naming="ef-core", **MSSQL)
    assert inbox.table == Table(
        name="Inbox", id="Id", consumer="Consumer", received_at="ReceivedUtc", processed_at="ProcessedUtc",
        primary_key="PK_Inbox", dedup_key="IX_Inbox_MessageId_Consumer",
    )  # fmt: skip
    assert inbox.dedup_columns == ("MessageId", "Consumer")


@pytest.mark.parametrize(
    ("naming", "name"),
    [("snake-case", "uq_inbox_message_id_consumer"), ("ef-core", "AK_Inbox_MessageId_Consumer")],
)
def test_alternate_key_name(tmp_path: Path, naming: str, name: str) -> None:
    assert load(tmp_path, naming=naming, uniqueness="alternate-key", **MSSQL).table.dedup_key == name


def test_derived_names_fit_identifier_limit(tmp_path: Path) -> None:
    table = load(tmp_path, table="ä" * 31, key={"a" * 40: "uuid"}).table
    assert table.name == "ä" * 31
    for derived in (table.primary_key, table.dedup_key):
        assert len(derived.encode()) <= 63
    assert table.dedup_key != load(tmp_path, table="ä" * 31, key={"a" * 41: "uuid"}).table.dedup_key


def test_derived_names_omit_punctuation(tmp_path: Path) -> None:
    table = load(tmp_path, table='in "box"', names={"consumer": "who's"}).table
    assert (table.primary_key, table.dedup_key) == ("pk_in_box", "ix_in_box_message_id_who_s")


def test_overrides_take_precedence(tmp_path: Path) -> None:
    names = {
        "id": "order", "message_id": "from", "consumer": "user", "received_at": "at", "processed_at": "done",
        "primary_key": "the key", "dedup_key": "once",
    }  # fmt: skip
    inbox = load(tmp_path, names=names, naming="ef-core", **MSSQL)
    assert inbox.table == Table("Inbox", "order", "user", "at", "done", "the key", "once")
    assert [(column.field, column.column) for column in inbox.key] == [("message_id", "from")]


def test_fixed_and_per_tenant_schemas(tmp_path: Path) -> None:
    given = load(tmp_path, table={"schema": "messaging"}, dialects=["postgresql", "mysql"]).table
    assert (given.name, given.schema, given.per_tenant) == ("inbox", "messaging", False)
    tenant = load(tmp_path, table={"schema": "per-tenant", "name": "seen"}, dialects=["postgresql"]).table
    assert (tenant.name, tenant.schema, tenant.per_tenant) == ("seen", None, True)


def test_keywords_are_escaped_only_in_python(tmp_path: Path) -> None:
    inbox = load(
        tmp_path,
        key={"from": "string(40)"},
        consumers={"lambda": {"handles": "None"}},
        messages={"None": {"class": "int"}},
    )
    assert (inbox.key[0].field, inbox.key[0].column) == ("from_", "from")
    (consumer,) = inbox.consumers
    assert (consumer.name, consumer.identifier, consumer.stored_name) == ("lambda", "lambda_", "lambda")
    assert consumer.handles is inbox.messages[0]
    assert (inbox.messages[0].name, inbox.messages[0].fields[0].name) == ("None_", "class_")


@pytest.mark.parametrize(
    ("name", "identifier"),
    [("erp-sync", "erp_sync"), ("billing.credit", "billing_credit"), ("CreditAll", "credit_all")],
)
def test_consumer_identifier(tmp_path: Path, name: str, identifier: str) -> None:
    (consumer,) = load(tmp_path, consumers=[name]).consumers
    assert (consumer.identifier, consumer.stored_name) == (identifier, name)


@pytest.mark.parametrize("inbox", ["orders", "orders-eu", "OrdersEu"])
def test_default_package_name(tmp_path: Path, inbox: str) -> None:
    assert load(tmp_path, inbox=inbox).package.name.isidentifier()
    assert load(tmp_path, inbox=inbox).module.endswith("_inbox")


@pytest.mark.parametrize("name", ["con", "Aux", "lpt1"])
def test_reserved_consumer_name_is_rejected(tmp_path: Path, name: str) -> None:
    assert codes(tmp_path, consumers=[name]) == ["E302"]


@pytest.mark.parametrize(("effect", "expected"), [("transaction", []), ("external", ["E302"])])
def test_claim_is_reserved_only_with_external_effects(tmp_path: Path, effect: str, expected: list[str]) -> None:
    consumer = {"handles": "Claim", "effect": effect} | ({"lease": "1m"} if effect == "external" else {})
    spec = {"consumers": {"email": consumer}, "messages": {"Claim": {"number": "int"}}, "broker": {"kind": "none"}}
    assert codes(tmp_path, **spec) == expected


def test_unreserved_consumer_names_are_accepted(tmp_path: Path) -> None:
    assert codes(tmp_path, consumers=["inbox", "runtime", "credit", "consume_credit", "message", "Sessions"]) == []


@pytest.mark.parametrize("name", ["table", "schema"])
def test_apostrophe_in_adopted_postgresql_table_is_rejected(tmp_path: Path, name: str) -> None:
    """`alembic check` would misread the sequence name of an adopted table."""
    table = {"name": "clock", "was": "clock", "name" if name == "table" else "schema": "o'clock"}
    settings = {"table": table, "dialects": ["postgresql"]}
    assert codes(tmp_path, **settings) == ["E306"]
    assert codes(tmp_path, **settings, migrations="none") == []
    assert codes(tmp_path, **settings | {"dialects": ["mysql"]}) == []
    assert (
        codes(tmp_path, **settings | {"table": {name: value for name, value in table.items() if name != "was"}}) == []
    )


@pytest.mark.parametrize("length", [200, 201])
def test_stored_name_length_uses_utf16_units(tmp_path: Path, length: int) -> None:
    expected = ["E305"] if length > 200 else []
    assert codes(tmp_path, consumers={"a": {"stored_as": "c" * length}}) == expected
    assert codes(tmp_path, consumers={"a": {"stored_as": "😀" * (length // 2) + "c" * (length % 2)}}) == expected


@pytest.mark.parametrize("key", [{"received_at": "uuid"}, {"primary_key": "uuid"}])
def test_reserved_key_column_is_rejected(tmp_path: Path, key: dict[str, str]) -> None:
    assert "E311" in codes(tmp_path, key=key)


def test_dialects_and_consumers_are_sorted(tmp_path: Path) -> None:
    inbox = load(tmp_path, dialects=["sqlite", "mssql", "postgresql"], consumers=["b", "a"])
    assert inbox.dialects == (Dialect.POSTGRESQL, Dialect.MSSQL, Dialect.SQLITE)
    assert [consumer.name for consumer in inbox.consumers] == ["a", "b"]
