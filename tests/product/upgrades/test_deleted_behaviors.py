"""A tree loses the legacy behaviors that only old programs needed, and keeps those that its stored data needs."""

import re
import subprocess
import sys
from unittest import mock

import pytest

from inboxgen import targets
from inboxgen.diagnostics import RepositoryError
from inboxgen.model.upgrades import BEHAVIOR_CHANGES
from inboxgen.repository.lock.file import parse_lock
from tests.product.upgrades.upgraded_trees import upgraded
from tests.support.releases import COMMITS, Tree, recorded, released_broker_tree, released_path
from tests.support.warm_start import warm

DELETED = (
    "dead_letter_old_records",
    "decimal_ranges",
    "downgrade_folder",
    "kafka_poll_interval",
    "lock_duration_limits",
    "other_sessions",
    "outer_commit",
    "undocumented_aliases",
    "webhook_body_limit",
)
KEPT_FROM_0_2 = {
    "broker_checks",
    "broker_names",
    "decoded_event_ids",
    "lowercase_digests",
    "plain_table_comment",
    "redis_data_field",
}
KEPT = {"0.1": KEPT_FROM_0_2, "0.2": KEPT_FROM_0_2, "0.3": {"plain_table_comment"}}

# The caller acknowledges a message if its block ends. The first delivery fails between its two steps.
COMMIT_IN_A_SERVICE = """
import sys
from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker
from orders_inbox import Marker, MessageKey, claim_credit, service_session

engine = create_engine(f"sqlite:///{sys.argv[1]}.db")
Marker.metadata.create_all(engine)
sessions = sessionmaker(engine)
with sessions.begin() as session:
    session.execute(text("CREATE TABLE step (name TEXT)"))
for delivery in range(2):
    try:
        with sessions.begin() as outer:
            if claim_credit(outer, MessageKey(message_id="evt_1")):
                with service_session(outer, sessions) as inner:
                    db = {"outer": outer, "inner": inner}[sys.argv[1]]
                    db.execute(text("INSERT INTO step VALUES ('payment')"))
                    db.commit()
                    if delivery == 0:
                        raise TimeoutError
                    db.execute(text("INSERT INTO step VALUES ('receipt')"))
        print("acknowledged")
    except Exception as error:
        print(type(error).__name__)
with sessions() as session:
    print(*session.scalars(text("SELECT name FROM step")), "markers:", session.query(Marker).count())
"""
SHOP = """
import sys
from datetime import UTC, datetime, timedelta
from uuid import uuid4

from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

from orders_inbox import AtomicityError, Marker, MessageKey, consume_credit, deliveries
from orders_inbox._core.decoding.envelope import Envelope, Origin
from orders_inbox.decoding import Delivery
from orders_inbox.handlers import credit

engine = create_engine(f"sqlite:///{sys.argv[1]}.db")
Marker.metadata.create_all(engine)
sessions = sessionmaker(engine)
"""
WRITE_IN_A_SESSION = f"""{SHOP}
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

class Base(DeclarativeBase):
    pass

class Payment(Base):
    __tablename__ = "payment"
    id: Mapped[int] = mapped_column(primary_key=True)

Base.metadata.create_all(engine)
other = sessions()
credit.handle = lambda own, message: (own if sys.argv[1] == "own" else other).add(Payment())
try:
    print(consume_credit(sessions, MessageKey(message_id=uuid4()), {{}}).outcome.name)
except AtomicityError:
    print("AtomicityError")
with sessions() as session:
    print("payments:", session.query(Payment).count(), "markers:", session.query(Marker).count())
"""
DELIVER_A_RECORD_OF_AN_AGE = f"""{SHOP}
credit.handle = lambda session, message: print("handled")
origin = Origin(timestamp=datetime.now(UTC) - timedelta(days=int(sys.argv[1])))
delivery = Delivery.of(Envelope(b"{{}}", origin=origin), {{"message_id": str(uuid4())}})
print(deliveries.handle(sessions, "credit", delivery).action.name)
"""


def with_deleted_behaviors(text):
    """Return a lock file with the lines that release 0.22 writes for the oldest inboxes. Its checksum stays valid."""
    others = re.sub(rf"(?m)^current ({'|'.join(DELETED)})\n", "", text)
    return others + "".join(f"legacy {name}\n" for name in DELETED)


def list_deleted_behaviors(tree):
    lock = tree.root / "orders.lock"
    lock.write_text(with_deleted_behaviors(lock.read_text(encoding="utf-8")), encoding="utf-8", newline="\n")
    return tree


def output_of(program, tree, argument):
    command = [sys.executable, "-B", "-c", program, argument]
    return " ".join(subprocess.check_output(command, cwd=tree.root, env=warm(), text=True).split())


@pytest.fixture
def render():
    """Record the inbox that the templates receive, and save the time of rendering them."""
    with mock.patch.object(targets, "package_files", return_value=()) as package_files:
        yield package_files


@pytest.mark.parametrize("release", COMMITS)
def test_every_released_lock_file_opens_with_the_deleted_behaviors(release):
    paths = list(released_path(COMMITS[release]).rglob("*.lock"))
    assert paths
    for path in paths:
        text = path.read_text(encoding="utf-8")
        lock = parse_lock(with_deleted_behaviors(text), path.name)
        assert lock == parse_lock(text, path.name)
        assert {*lock.features.current, *lock.features.legacy} <= BEHAVIOR_CHANGES.keys()


def test_the_checksum_of_such_a_lock_file_is_still_verified():
    text = with_deleted_behaviors(released_path(recorded("0.22", "caller/orders.lock")).read_text(encoding="utf-8"))
    with pytest.raises(RepositoryError, match="checksum"):
        parse_lock(text.replace("\nhead ", "\nhead 0"), "orders.lock")


@pytest.mark.parametrize("release", COMMITS)
def test_a_released_tree_keeps_only_what_its_stored_data_needs(release):
    tree = upgraded(recorded(release, "table_rename" if release == "0.2" else "key_change"))
    assert set(tree.lock.features.legacy) == KEPT.get(release, set())
    lock_file = (tree.root / "orders.lock").read_text(encoding="utf-8")
    assert [name for name in DELETED if f" {name}\n" in lock_file] == []


# The releases whose trees keep a behavior, and the last one that lists the deleted behaviors.
@pytest.mark.parametrize("release", [*KEPT, "0.22"])
def test_the_templates_get_only_the_kept_behaviors(release, render, tmp_path):
    released = recorded(release, "table_rename" if release == "0.2" else "key_change")
    tree = list_deleted_behaviors(Tree.copy_of(released, tmp_path))
    immutable = {entry for entry in tree.lock.entries if entry.kind == "frozen"}
    tree.generate()
    assert set(render.call_args.args[0].legacy_behaviors) == set(tree.lock.features.legacy) == KEPT.get(release, set())
    assert immutable <= set(tree.lock.entries)
    assert [name for name in DELETED if f" {name}\n" in tree.files()["orders.lock"]] == []


@pytest.mark.parametrize("name", ["standalone_caller", "caller"])
def test_a_service_cannot_commit_half_of_its_work_in_the_outer_session(name, tmp_path):
    tree = Tree.copy_of(recorded("0.17", name), tmp_path)
    assert output_of(COMMIT_IN_A_SERVICE, tree, "outer") == "TimeoutError acknowledged payment markers: 1"
    (tree.root / "outer.db").unlink()
    list_deleted_behaviors(tree).generate()
    assert output_of(COMMIT_IN_A_SERVICE, tree, "outer") == "AtomicityError AtomicityError markers: 0"
    assert output_of(COMMIT_IN_A_SERVICE, tree, "inner") == "TimeoutError acknowledged payment receipt markers: 1"


@pytest.fixture(scope="module")
def kafka_tree(tmp_path_factory):
    """Upgrade a Kafka inbox of release 0.2."""
    tree = list_deleted_behaviors(released_broker_tree("kafka", tmp_path_factory.mktemp("kafka")))
    tree.generate(spec=tree.spec + "retention: 30d\n")
    return tree


def test_an_uncommitted_write_in_another_session_stores_no_marker(kafka_tree):
    assert output_of(WRITE_IN_A_SESSION, kafka_tree, "other") == "AtomicityError payments: 0 markers: 0"
    assert output_of(WRITE_IN_A_SESSION, kafka_tree, "own") == "PROCESSED payments: 1 markers: 1"


def test_a_record_that_is_older_than_the_retention_period_is_dead_lettered(kafka_tree):
    assert output_of(DELIVER_A_RECORD_OF_AN_AGE, kafka_tree, "31") == "DEAD_LETTER"
    assert output_of(DELIVER_A_RECORD_OF_AN_AGE, kafka_tree, "29") == "handled ACKNOWLEDGE"


def test_kafka_consumers_can_still_share_their_group_but_get_the_default_poll_interval(kafka_tree):
    transport = (kafka_tree.root / "orders_inbox/transport.py").read_text(encoding="utf-8")
    assert "allows_shared_group=True" in transport
    assert "max_poll_seconds" not in transport


@pytest.mark.parametrize(("broker", "maximum"), [("sqs", "12h"), ("service_bus", "5m")])
def test_a_lock_duration_above_the_brokers_limit_must_be_corrected(broker, maximum, render, tmp_path):
    tree = list_deleted_behaviors(released_broker_tree(broker, tmp_path))
    files = tree.files()
    assert "[E354]" in tree.new(tree.spec).output
    assert tree.files() == files
    tree.generate(spec=tree.spec.replace("13h", maximum))
    assert render.called
