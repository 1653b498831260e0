"""Instances of the previous release and of the checkout run together on one table."""

import importlib
import random
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache
from threading import Barrier

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from tests.databases.topology.waiting import TIMEOUT, wait_until
from tests.runtime.claims.hold.application import GUARDED_FORMS, fail, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, MYSQL, SQLITE, on, on_sync
from tests.support.generated import packages_folder
from tests.support.releases import PREVIOUS, recorded, released_tree

SERVER_DRIVERS = [driver for driver in MAIN_DRIVERS if driver not in SQLITE]
# The orders of code points, of bytes, of numbers and of common collations all differ for these.
MESSAGES = ["a", "B", "b", "10", "9", "a b", "a-c", "ab", "é", "z", "\uffee", "\U0001f600"]
WAITING_CLAIMS = {
    "postgresql": "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'",
    "mariadb": "SELECT 1 FROM information_schema.processlist WHERE db = database() AND info LIKE 'INSERT%%'",
}
WAITING_CLAIMS["mysql"] = WAITING_CLAIMS["mariadb"]


@cache
def released_package(tree):
    """Import the package of one of the previous release's trees, whose table is like ours.

    Two releases cannot share a process. This one has engines of its own, and shares nothing once its names differ.
    """
    name = f"previous_{tree}"
    folder = shutil.copytree(released_tree(recorded(PREVIOUS, tree)) / "orders_inbox", packages_folder() / name)
    for module in folder.glob("_core/**/*.py"):
        module.write_text(module.read_text("utf-8").replace('"inboxgen_', '"previous_'), "utf-8")
    importlib.invalidate_caches()
    return importlib.import_module(name)


class PreviousInstance:
    def __init__(self, tree, engine):
        self.package = released_package(tree)
        self.sessions = sessionmaker(engine)

    def deliver(self, work, message="1"):
        with self.sessions.begin() as db:
            if self.package.claim_credit(db, self.package.MessageKey(message_id=message)):
                work(db)

    def deliver_batch(self, messages):
        pairs = [(self.package.MessageKey(message_id=message), message) for message in messages]
        with self.sessions.begin() as db, self.package.claim_credit_batch(db, pairs) as new:
            for message in new:
                write(db, message)


@pytest.fixture
def previous(tables):
    return PreviousInstance("standalone_batch", tables.engine)


def deliver_batch(app, messages):
    with app.begin() as db, app.batch(db, messages) as new:
        for message in new:
            write(db, message)


def column(tables, query):
    with tables.engine.connect() as connection:
        return connection.exec_driver_sql(query).scalars().all()


@on(*MAIN_DRIVERS)
@pytest.mark.parametrize("tree", ["standalone_batch", "caller"], ids=["standalone", "runtime"])
def test_each_sees_the_others_markers(app, tree):
    previous = PreviousInstance(tree, app.tables.engine)
    previous.deliver(lambda db: write(db, "p"), "previous")
    for form in GUARDED_FORMS:
        app.deliver(form, fail, "previous")
        app.deliver(form, write, form)
        previous.deliver(fail, form)
    assert app.stored() == ("aaap", 4)


@on_sync(*SERVER_DRIVERS)
@pytest.mark.parametrize("form", GUARDED_FORMS)
@pytest.mark.parametrize("first", ["previous", "checkout"])
def test_copy_waits_for_the_other_release(app, previous, form, first):
    """The copy is a duplicate if the first delivery commits, and is applied if that fails."""
    instances = [previous.deliver, lambda work: app.deliver(form, work)]
    deliver_first, deliver_copy = instances if first == "previous" else reversed(instances)

    def race(end):
        app.tables.clear()
        copies = []

        def work(db):
            write(db, "a")
            copies.append(threads.submit(deliver_copy, lambda db: write(db, "c")))
            wait_until(lambda: column(app.tables, WAITING_CLAIMS[app.engine.name]))
            end()

        with ThreadPoolExecutor(1) as threads, suppress(TimeoutError):
            deliver_first(work)
        copies[0].result()
        return app.stored()

    assert [race(lambda: None), race(fail)] == [("a", 1), ("c", 1)]


@on(*MAIN_DRIVERS)
def test_batches_lock_their_keys_in_the_same_order(app, previous):
    def order_of_inserts(deliver, messages):
        deliver(messages)
        order = column(app.tables, "SELECT message_id FROM inbox ORDER BY id")
        app.tables.clear()
        return order

    expected = order_of_inserts(previous.deliver_batch, MESSAGES)
    assert len(expected) == len(MESSAGES)
    for messages in (MESSAGES, MESSAGES[::-1]):
        assert order_of_inserts(lambda messages: deliver_batch(app, messages), messages) == expected


@on_sync(*SERVER_DRIVERS)
def test_overlapping_batches_apply_each_message_once(app, previous):
    rounds = [[f"{number}-{item}" for item in range(12)] for number in range(6)]
    together = Barrier(2, timeout=TIMEOUT)
    deadlocks = []

    def work(deliver, part, seed):
        for messages in rounds:
            together.wait()
            shuffled = random.Random(seed).sample(messages[part], len(messages[part]))
            while True:
                try:
                    deliver(shuffled)
                    break
                except sa.exc.OperationalError as error:
                    assert "deadlock" in str(error).lower()
                    deadlocks.append(error)

    with ThreadPoolExecutor(2) as threads:
        old = threads.submit(work, previous.deliver_batch, slice(0, 9), 1)
        new = threads.submit(work, lambda messages: deliver_batch(app, messages), slice(3, 12), 2)
    old.result(), new.result()
    assert sorted(column(app.tables, "SELECT part FROM work")) == sorted(name for names in rounds for name in names)
    assert app.stored().markers == 72
    if app.driver not in MYSQL:  # InnoDB also locks the gaps between keys.
        assert deadlocks == []
