"""The explorer itself: its enumeration, its handling of locks and faults, and its reports."""

from contextlib import suppress
from threading import Event

import pytest
import sqlalchemy as sa

from tests.product.interleavings.explorer import run, search
from tests.product.interleavings.explorer.access import PRIVATE
from tests.product.interleavings.explorer.run import Race, Violation
from tests.product.interleavings.explorer.search import WITHOUT_FAULTS, Bound
from tests.support import shop

on_each_server = pytest.mark.parametrize(
    "database", [("postgresql", "READ COMMITTED"), ("mysql", "REPEATABLE READ"), ("sqlite", "wal")], indirect=True
)


@pytest.fixture
def database(request, open_database):
    return open_database(*request.param)


def empty_tables(database):
    with database.engine.begin() as connection:
        for table in shop.metadata.sorted_tables:
            connection.execute(table.delete())


def check_then_insert(database):
    """The hand-written inbox that inboxgen replaces."""

    def deliver(actor):
        with actor.engine.begin() as connection:
            if connection.scalar(sa.select(shop.naive.c.id)) is None:
                connection.execute(shop.naive.insert().values(message="a"))
                connection.execute(shop.credit("a"))

    def check():
        assert shop.count_credits(database.engine, "a") == 1, "applied twice"

    empty_tables(database)
    return Race({"A": deliver, "B": deliver}, check)


@on_each_server
def test_check_then_insert_fails_with_a_schedule_that_can_be_replayed(database):
    shop.metadata.create_all(database.engine)
    assert search.explore(database, check_then_insert, Bound(0, faults=0)) == 2
    with pytest.raises(Violation, match="applied twice") as found:
        search.explore(database, check_then_insert, WITHOUT_FAULTS)
    rows = [[cell.split()[:1] for cell in row.split("|")[1:-1]] for row in found.value.table.split("\n")]
    assert rows[:2] == [[["A"], ["B"]], [["SELECT"], []]]
    assert rows.index([[], ["SELECT"]]) < rows.index([["COMMIT"], []])
    with pytest.raises(Violation, match="applied twice") as replayed:
        search.replay(database, check_then_insert, found.value.table)
    assert replayed.value.table == found.value.table


@pytest.mark.parametrize(("preemptions", "expected"), [(0, 2), (1, 6), (2, 14), (4, 20)])
def test_each_order_within_the_bound_runs_once(open_database, preemptions, expected):
    """Two actors with three steps each have 20 orders."""
    orders = []

    def scenario(_database):
        order = []

        def work(actor):
            for _ in range(3):
                actor.pause("step")
                order.append(actor.name)

        return Race({"A": work, "B": work}, lambda: orders.append("".join(order)))

    assert search.explore(open_database("sqlite", "wal"), scenario, Bound(preemptions, faults=0)) == expected
    assert len(set(orders)) == expected


@on_each_server
def test_a_crash_rolls_back_and_a_lost_reply_commits(database):
    shop.metadata.create_all(database.engine)
    endings = []

    def scenario(database):
        replies = []

        def work(actor):
            with suppress(sa.exc.OperationalError):
                with actor.engine.begin() as connection:
                    connection.execute(shop.credit("a"))
                replies.append("committed")

        empty_tables(database)
        return Race({"A": work}, lambda: endings.append((shop.count_credits(database.engine, "a"), len(replies))))

    search.explore(database, scenario)
    assert sorted(endings) == [(0, 0), (1, 0), (1, 1)]
    # The search skips this schedule, because it ends like the crash before the first statement.
    search.replay(database, scenario, "| A |\n| INSERT |\n| CRASH before COMMIT |")
    assert endings[3:] == [(0, 0)]


def test_a_crash_is_tried_after_an_acknowledgement_without_a_commit(open_database):
    endings = []

    def scenario(_database):
        acknowledged = []

        def work(actor):
            for message in "ab":
                actor.pause("claim", PRIVATE)
                actor.pause("read the marker", PRIVATE)
                acknowledged.append(message)
                actor.has_acknowledged = True

        return Race({"A": work}, lambda: endings.append("".join(acknowledged)))

    search.explore(open_database("sqlite", "wal"), scenario)
    assert sorted(endings) == ["", "a", "ab"]


@on_each_server
def test_the_reduction_skips_schedules_but_no_results(database, monkeypatch):
    shop.metadata.create_all(database.engine)
    results = []

    def scenario(database):
        counts = {}

        def work(actor):
            with actor.engine.begin() as connection:
                before = connection.scalar(sa.select(sa.func.count()).select_from(shop.naive))
                connection.execute(shop.credit(actor.name))
                connection.execute(shop.naive.insert().values(message=actor.name))
            with actor.engine.connect() as connection:
                counts[actor.name] = before, connection.scalar(sa.select(sa.func.count()).select_from(shop.naive))

        empty_tables(database)
        return Race({"A": work, "B": work}, lambda: results.append((counts["A"], counts["B"])))

    reduced = search.explore(database, scenario, WITHOUT_FAULTS)
    monkeypatch.setattr(search, "have_conflict", lambda *_: True)
    assert search.explore(database, scenario, WITHOUT_FAULTS) > reduced
    assert set(results[:reduced]) == set(results[reduced:])
    # Each actor sees one of three pairs, but they cannot both be first, or both be second.
    assert len(set(results)) == 3 * 3 - 2


@pytest.mark.parametrize("database", [("postgresql", "READ COMMITTED"), ("mysql", "REPEATABLE READ")], indirect=True)
def test_the_server_ends_a_deadlock(database):
    shop.metadata.create_all(database.engine)
    victims = []

    def inserting(numbers):
        def work(actor):
            with actor.engine.connect() as connection:
                try:
                    for number in numbers:
                        connection.execute(shop.orders.insert().values(number=number))
                except sa.exc.OperationalError as error:
                    victims.append(str(error.orig).lower())

        return work

    def scenario(_database):
        return Race({"A": inserting("12"), "B": inserting("21")}, lambda: None)

    search.replay(database, scenario, "| A | B |\n| 1 | |\n| | 2 |\n| 2 | |\n| | 1 |")
    assert ["deadlock" in victim for victim in victims] == [True]


def test_a_hanging_actor_is_reported(open_database, monkeypatch):
    monkeypatch.setattr(run, "HANG_SECONDS", 0.1)
    released = Event()
    with pytest.raises(Violation, match="A hung"):
        search.explore(open_database("sqlite", "wal"), lambda _: Race({"A": lambda _: released.wait()}, lambda: None))
    released.set()
