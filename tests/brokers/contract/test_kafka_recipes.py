"""The recipes for compacted topics and for Debezium, whose events have the shape that it documents for PostgreSQL."""

import json
from importlib import import_module

import pytest
import yaml

from tests.brokers.contract.adapter import Message
from tests.brokers.contract.handlers import FOLDER_VARIABLE
from tests.support.command_line import caller
from tests.support.pages import blocks, whole_section
from tests.support.trees import SPEC_PATHS

pytestmark = pytest.mark.adapters("kafka")
EXAMPLE = yaml.safe_load(SPEC_PATHS["debezium"].read_text(encoding="utf-8"))
TOMBSTONES = whole_section("producers.md", "Kafka tombstones")
CHANGE_EVENTS = whole_section("producers.md", "Debezium change events")
AUDIT_LOG = whole_section("producers.md", "An audit log from Debezium")
COMPACTED, DEBEZIUM, LSN_KEY = (yaml.safe_load(block.text) for block in blocks(TOMBSTONES + CHANGE_EVENTS + AUDIT_LOG))
SOURCE = {"connector": "postgresql", "name": "shop", "db": "shop", "schema": "public", "table": "customers"}


def with_schema(name, payload):
    schema = {"type": "struct", "name": f"shop.public.customers.{name}", "optional": False, "fields": []}
    return json.dumps({"schema": schema, "payload": payload}).encode()


def change(op, customer_id, lsn, sent_at=0):
    payload = {
        "before": {"id": customer_id} if op == "d" else None,
        "after": None if op == "d" else {"id": customer_id, "email": "anne@example.com"},
        "source": SOURCE | {"snapshot": op == "r", "txId": 555, "lsn": lsn, "xmin": None},
        "op": op,
        "ts_ms": 1559033904863 + sent_at,
    }
    return customer_id, with_schema("Envelope", payload)


def overrides(recipe, without=None):
    spec = {name: recipe[name] for name in ("key", "producer", "messages") if name in recipe}
    consumer = {name: value for name, value in recipe["consumers"]["customers"].items() if name != without}
    return json.dumps(spec | {"consumers": {"credit": consumer, "email": {}}})


def consume(service, records, partition=0):
    for customer_id, value in records:
        service.source.publish(Message(None, value, group=partition), key=json.dumps({"id": customer_id}))
    service.wait_until(service.source.is_settled, "every record to be committed")


def dead_letter(service, records):
    """Consume records while the handler's statement fails."""
    with service.engine.begin() as connection:
        connection.exec_driver_sql("ALTER TABLE effects ADD CONSTRAINT bad_release CHECK (false) NOT VALID")
    consume(service, records)
    assert len(service.dead_letters()) == len(records)
    with service.engine.begin() as connection:
        connection.exec_driver_sql("ALTER TABLE effects DROP CONSTRAINT bad_release")


def saved(customer_id):
    return customer_id, json.dumps({"id": customer_id, "email": "anne@example.com"}).encode()


@pytest.fixture
def replay(monkeypatch, capsys, tmp_path):
    """Provide a function that replays all dead letters, and returns the customers that reached the handler."""
    monkeypatch.setenv(FOLDER_VARIABLE, str(tmp_path))
    call = caller(monkeypatch, capsys)

    def replay_all(service):
        earlier = len(service.effects())
        result = call(import_module(service.package), service.engine.url, "dead-letters", "replay", "--all")
        assert result.code == 0, result
        assert service.dead_letters() == []
        return service.effects()[earlier:]

    return replay_all


def test_replay_undoes_no_later_record_of_a_compacted_topic(deploy, replay):
    service = deploy(table=True, overrides=overrides(COMPACTED))
    service.start()
    dead_letter(service, [saved(1), (2, None), saved(3)])
    consume(service, [(1, None), saved(2)])
    assert replay(service) == ["3"]
    # After partitions are added, a customer can continue at a lower offset.
    consume(service, [saved(1)], partition=1)
    assert service.effects() == ["1", "2", "3", "1"]


def test_replay_undoes_no_later_change_event(deploy, replay):
    assert DEBEZIUM.items() <= EXAMPLE.items()
    service = deploy(table=True, overrides=overrides(DEBEZIUM))
    service.start()
    dead_letter(service, [change("r", 1, 100), change("r", 2, 100)])
    # This transaction wrote before the snapshot, and committed after it.
    consume(service, [change("d", 1, 90), (1, None)])
    assert replay(service) == ["2"]
    assert service.effects() == ["1", "2"]


def test_changes_are_applied_once_and_tombstones_leave_no_dead_letter(deploy, source):
    service = deploy(table=True, overrides=overrides(DEBEZIUM | LSN_KEY, without="ignore_older"))
    records = [
        change("r", 1, 100),
        change("r", 2, 100),
        change("c", 3, 110),
        change("u", 3, 120),
        change("u", 3, 120, sent_at=1),  # The connector has restarted.
        change("d", 1, 130),
        (1, None),
        (2, b""),
    ]
    for customer_id, value in records:
        source.publish(Message(None, value), key=with_schema("Key", {"id": customer_id}))
    service.start()
    service.wait_until(source.is_settled, "every record to be committed")
    assert service.effects() == ["1", "2", "3", "3", "1"]
    assert [letter.body for letter in service.dead_letters()] == [b""]
