"""Follow the manual's advice for a service that publishes, and for the services that receive its messages."""

import json
import re
import shutil
from contextlib import closing
from uuid import uuid4

import pytest
import yaml
from sqlalchemy import NullPool, create_engine, text
from sqlalchemy.orm import sessionmaker

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.servers import kafka_settings, server_url
from tests.brokers.transport.workers import wait_until
from tests.product.docs.credit_service import CreditService, running
from tests.product.docs.terminal import Terminal
from tests.support.command_line import caller
from tests.support.generated import generated
from tests.support.pages import ROOT, blocks, prose, section

PUBLISHER, RECEIVER = (
    yaml.safe_load(block.text)
    for block in blocks(section("outbox.md", "Publish a message"))
    if block.language == "yaml"
)
FIELDS = PUBLISHER["messages"]["Credited"]
EXAMPLE = yaml.safe_load((ROOT / "examples/two_services/ledger.yaml").read_text(encoding="utf-8"))


def only_publishing(messages, publishes, broker="rabbitmq"):
    """Return the spec of a service that consumes nothing, as the guide describes it."""
    (setting,) = re.findall(r"only publishes[^.]*`(.+?)`", prose("outbox.md"))
    outbox = {"broker": broker, "publishes": publishes}
    spec = {"inbox": "orders", "dialects": ["sqlite"], "consumers": ["unused"], "messages": messages, "outbox": outbox}
    return spec | yaml.safe_load(setting)


@pytest.mark.tier("slow")
def test_a_service_that_only_publishes_passes_its_tests_without_a_handler(tmp_path):
    spec = only_publishing({"Credited": FIELDS}, PUBLISHER["outbox"]["publishes"])
    terminal = Terminal(tmp_path)
    terminal.environment.update(DATABASE_URL="sqlite:///shop.db", ORDERS_INBOX_TEST_URL="sqlite:///shop.db")
    terminal.write(f"# orders.yaml\n{yaml.safe_dump(spec)}")
    terminal.run("inboxgen new orders.yaml --init-alembic\nalembic upgrade head\npytest -k ORDERS_INBOX_TEST_URL")

    assert "passed" in terminal.output and "skipped" not in terminal.output
    assert not (tmp_path / "orders_inbox/handlers").exists()


class Publisher:
    def __init__(self, spec, folder):
        self.package = generated(yaml.safe_dump(spec))
        self.database = folder / "publisher.db"
        self.engine = create_engine(f"sqlite:///{self.database}", poolclass=NullPool)
        self.sessions = sessionmaker(self.engine)
        self.package.Marker.metadata.create_all(self.engine)

    def publish(self, session, message_type, **fields):
        self.package.publish(session, getattr(self.package, message_type)(**fields))

    def has_sent_all(self):
        with self.engine.connect() as connection:
            return not connection.scalar(text("SELECT count(*) FROM orders_outbox"))

    def relaying(self, broker_url):
        return running(self.package, ["relay"], self.engine, broker_url)


@pytest.mark.tier("slow")
@pytest.mark.parametrize(
    ("settings", "expected_credits", "expected_dead_letters"),
    [
        pytest.param({"consumers": {"record": {"handles": "Credited"}}}, [5], 1, id="plain"),
        pytest.param(RECEIVER, [5], 1, id="guide"),
        pytest.param({name: EXAMPLE[name] for name in ("producer", "consumers")}, [5], 1, id="example"),
    ],
)
def test_a_refund_and_a_credit_in_one_queue(target, tmp_path, settings, expected_credits, expected_dead_letters):
    types = ("Refunded", "Credited")
    publishes = {name: {"to": target.name, "key": "account"} for name in types}
    publisher = Publisher(only_publishing({name: dict(FIELDS) for name in types}, publishes), tmp_path)
    with publisher.sessions.begin() as session:
        publisher.publish(session, "Refunded", account="shop", amount=3)
        publisher.publish(session, "Credited", account="shop", amount=5)
    without_type = {name: value for name, value in RECEIVER.items() if name != "producer"}
    ledger = CreditService(without_type | settings, tmp_path, field="amount")

    with publisher.relaying(target.url), ledger.consuming(target):
        wait_until(lambda: 5 in ledger.credits(), "the credit")

    assert ledger.credits() == expected_credits
    assert len(ledger.column("SELECT id FROM ledger_dead_letters")) == expected_dead_letters


VERSIONED = {"Changed": {"order_id": "int", "version": "int", "cents": "int"}}
ABORT = "BEGIN SELECT RAISE(ABORT, 'a passing fault'); END"
RESTORE = section("operations.md", "Restore a backup")


class Orders(Publisher):
    """A publisher whose orders count their changes."""

    def __init__(self, folder):
        super().__init__(only_publishing(VERSIONED, {"Changed": {"to": "orders", "key": "order_id"}}), folder)
        with self.engine.begin() as connection:
            connection.execute(text("CREATE TABLE orders (order_id integer, version integer, cents integer)"))
            connection.execute(text("INSERT INTO orders VALUES (1, 0, 0), (2, 0, 0)"))

    def change(self, order_id, cents):
        update = "UPDATE orders SET version = version + 1, cents = :cents WHERE order_id = :order_id RETURNING *"
        self._publish_rows(update, order_id=order_id, cents=cents)

    def publish_every_state(self):
        self._publish_rows("SELECT * FROM orders")

    def _publish_rows(self, statement, **values):
        with self.sessions.begin() as session:
            for row in session.execute(text(statement), values).mappings().all():
                self.publish(session, "Changed", **row)

    def relay_to(self, view):
        def send(message):
            delivery = view.modules.delivery(message.fields(), {"message_id": message.id})
            view.modules.deliveries.handle(view.sessions, "view", delivery)

        while self.package.outbox.relay_once(self.sessions, send):
            pass


def view_of_orders(folder, **settings):
    ignore_older = {"entity": "order_id", "version": "version", "carries": "state"} | settings
    spec = {
        "inbox": "views",
        "dialects": ["sqlite"],
        "broker": RECEIVER["broker"],
        "dead_letters": {"max_failures": 1},
        "messages": VERSIONED,
        "consumers": {"view": {"handles": "Changed", "ignore_older": ignore_older}},
    }
    return CreditService(spec, folder)


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        pytest.param(["replay"], [13], id="the same generation skips the new change"),
        pytest.param(["generation", "replay", "publish"], [13, 20], id="a late replay blocks its order"),
        pytest.param(["replay", "generation"], [13, 14], id="an unchanged order keeps its lost state"),
        pytest.param(["replay", "generation", "publish"], [13, 10, 20, 14], id="guide"),
    ],
)
def test_a_restored_publisher(tmp_path, monkeypatch, capsys, steps, expected):
    """The states of order 1 are 10 and up, and those of order 2 are 20 and up. They should end at 14 and 20."""
    orders, view = Orders(tmp_path), view_of_orders(tmp_path)
    with view.engine.begin() as connection:
        connection.execute(text("CREATE TRIGGER fault BEFORE INSERT ON credit WHEN NEW.amount = 13 " + ABORT))
    orders.change(1, cents=10)
    orders.change(2, cents=20)
    shutil.copy(orders.database, tmp_path / "backup.db")  # Its outbox still has both messages.
    orders.change(2, cents=21)
    orders.change(1, cents=11)
    orders.change(1, cents=13)  # This one becomes a dead letter.
    orders.relay_to(view)
    with view.engine.begin() as connection:
        connection.execute(text("DROP TRIGGER fault"))
    applied_before = view.credits()
    assert sorted(applied_before) == [10, 11, 20, 21]

    shutil.copy(tmp_path / "backup.db", orders.database)
    call = caller(monkeypatch, capsys)
    for step in steps:
        if step == "replay":
            assert call(view.package, view.engine.url, "dead-letters", "replay", "--all", "--yes").code == 0
        elif step == "generation":
            (setting,) = re.findall(r"with a higher\s\[`(\w+)`", RESTORE)
            view = view_of_orders(tmp_path, **{setting: 2})
        else:
            orders.publish_every_state()
            orders.relay_to(view)
    orders.change(1, cents=14)
    orders.relay_to(view)

    assert view.credits() == applied_before + expected


ACCOUNTS = [f"account-{number}" for number in range(20)]


@pytest.fixture
def topic():
    """Provide a Kafka topic with one partition, and a client that can change it."""
    kafka = pytest.importorskip("confluent_kafka.admin")
    admin, name = kafka.AdminClient(kafka_settings()), f"inboxgen-test-{uuid4().hex[:12]}"
    admin.create_topics([kafka.NewTopic(name, 1, 1)])[name].result(60)
    yield admin, name
    admin.delete_topics([name])[name].result(60)


@pytest.mark.tier("slow")
@pytest.mark.parametrize("stops_relay_first", [False, True])
def test_added_partitions_split_a_key_unless_the_relays_were_stopped(topic, tmp_path, stops_relay_first):
    """A consumer that has caught up reads a key's later messages in order only if they share a partition."""
    from confluent_kafka import Consumer, TopicPartition
    from confluent_kafka.admin import NewPartitions

    admin, name = topic
    publishes = {"Credited": {"to": name, "key": "account"}}
    publisher = Publisher(only_publishing({"Credited": FIELDS}, publishes, "kafka"), tmp_path)

    def credit_all(amount):
        with publisher.sessions.begin() as session:
            for account in ACCOUNTS:
                publisher.publish(session, "Credited", account=account, amount=amount)
        wait_until(publisher.has_sent_all, "an empty outbox")

    def add_partitions():
        admin.create_partitions([NewPartitions(name, 2)])[name].result(60)
        wait_until(lambda: len(admin.list_topics(name, 60).topics[name].partitions) == 2, "the new partition")

    if stops_relay_first:
        with publisher.relaying(server_url("kafka")):
            credit_all(0)
        add_partitions()
        with publisher.relaying(server_url("kafka")):
            credit_all(1)
    else:
        with publisher.relaying(server_url("kafka")):
            credit_all(0)
            add_partitions()
            credit_all(1)
    with publisher.relaying(server_url("kafka")):
        credit_all(2)

    with closing(Consumer(kafka_settings() | {"group.id": name, "enable.auto.commit": False})) as consumer:
        consumer.assign([TopicPartition(name, partition, 0) for partition in range(2)])
        records = consumer.consume(3 * len(ACCOUNTS), timeout=60)
    assert len(records) == 3 * len(ACCOUNTS)
    placements = {(each.key(), each.partition()) for each in records if json.loads(each.value())["amount"] > 0}
    split_keys = len(placements) - len(ACCOUNTS)
    print(split_keys, "keys are in both partitions")
    assert (split_keys == 0) == stops_relay_first
