"""Each kind of fault is found, and the report leads to its cause."""

import asyncio
import inspect
import re
import threading
from decimal import Decimal
from traceback import FrameSummary

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import scoped_session

from inboxgen.testing import CannotTest, _describe_frames, _name_differences
from tests.product.route_test import handlers
from tests.product.route_test.conftest import on, on_every_driver
from tests.product.route_test.reports import findings, report_of
from tests.support.shop import credits


def line_of(function, text):
    lines, first = inspect.getsourcelines(function)
    return first + next(number for number, line in enumerate(lines) if text in line)


FINDINGS = {
    handlers.no_marker: {("REPEATED", "twice"), ("REPEATED", "race"), ("REPEATED", "late crash")},
    handlers.marker_committed_first: {("LOST", name) for name in ("error", "exception", "crash", "late crash")},
    handlers.marker_deleted_after_failure: {("LOST", "crash"), ("LOST", "late crash"), ("REPEATED", "late crash")},
    handlers.check_then_act: {("REPEATED", "race")},
    handlers.swallows_errors: {("LOST", "error")},
    handlers.rejects_duplicates: {("STUCK", "twice"), ("STUCK", "race"), ("STUCK", "late crash")},
}


@pytest.mark.parametrize("handler", FINDINGS)
def test_a_faulty_handler_fails_for_exactly_its_faults(shop, handler):
    assert findings(report_of(shop.check, handler)) == FINDINGS[handler]


@on_every_driver
def test_a_loss_names_the_statement_its_line_and_the_earlier_commit(shop):
    report = report_of(shop.check, handlers.marker_committed_first, skip=["race"])
    write = line_of(handlers.credit, "execute")
    commit = line_of(handlers.marker_committed_first, "commit()")
    for title in (r"\[error\] when the database fails", r"\[exception\] .* after", r"\[crash\] .* before"):
        assert re.search(
            rf"LOST {title} step 3: INSERT INTO credits .*\n"
            rf"    at .*route_test/handlers.py:{write}\n"
            r"    effects: 0\n"
            rf"    after the COMMIT of step 2 at .*route_test/handlers.py:{commit}\n",
            report,
        ), report
    assert report.startswith("7 of 15 schedules failed. Expected effects: 1\n")
    assert report.count("also at step 4\n") == 2


@on("sqlite3")
def test_a_harmless_earlier_commit_is_not_blamed(shop):
    def handle(session, message):
        handlers.mark(session, handlers.new_id())
        session.commit()
        handlers.marker_committed_first(session, message)

    assert set(re.findall(r"after the COMMIT of step (\d)", report_of(shop.check, handle, skip=["race"]))) == {"4"}


@on("aiosqlite", "asyncpg")
def test_a_race_names_the_line_of_a_coroutine(shop):
    async def route(sessions, message):
        async with sessions() as session:
            if not await session.scalar(sa.select(credits.c.id).filter_by(message=message)):
                await session.execute(sa.insert(credits).values(message=message))
                await session.commit()
        return True

    line = line_of(route, "sa.insert")
    assert re.search(rf"step 2: INSERT .*\n.*test_faulty_handlers.py:{line}\n", report_of(shop.check_route, route))


@on("sqlite3", "psycopg")
@pytest.mark.parametrize("in_driver_sql", [False, True])
def test_a_thread_that_keeps_its_session_commits_the_marker_of_a_failed_message(shop, in_driver_sql):
    scoped = []

    def route(sessions, message):
        scoped.append(scoped[0] if scoped else scoped_session(sessions))
        session = scoped[0]
        if not handlers.is_marked(session, message):
            if in_driver_sql:
                session.connection().exec_driver_sql(f"INSERT INTO orders (number) VALUES ('{message}')")
            else:
                handlers.mark(session, message)
            handlers.credit(session, message)
        session.commit()
        return True

    report = report_of(shop.check_route, route, skip=["race", "error"])
    assert "LOST [exception] when the application raises after step 2: INSERT INTO orders" in report


@on("sqlite3")
@pytest.mark.usefixtures("doubts")
def test_mail_is_repeated_before_the_commit_and_lost_after_it(shop):
    mails = []

    def send_before(session, message):
        if handlers.claim(session, message):
            mails.append(message)
        session.commit()

    def send_after(session, message):
        if handlers.claim(session, message):
            session.commit()
            mails.append(message)

    repeated = {("REPEATED", "error"), ("REPEATED", "crash")}
    assert findings(report_of(shop.check, send_before, effects=mails.count)) == repeated
    assert findings(report_of(shop.check, send_after, effects=mails.count)) == {("LOST", "late crash")}
    assert shop.check(send_after, effects=mails.count, skip=["late crash"]) == 10


@on("sqlite3")
def test_effects_that_change_in_place_are_copied(shop):
    mails = {}

    def handle(session, message):
        handlers.no_marker(session, message)
        mails.setdefault(message, []).append("receipt")

    report = report_of(shop.check, handle, effects=lambda message: mails.setdefault(message, []), skip=["race"])
    assert "effects: ['receipt', 'receipt']" in report


@on("sqlite3")
def test_a_delivery_that_hangs_is_stuck_and_ends_the_test(shop):
    release = threading.Event()

    def handle(session, message):
        try:
            handlers.claim_first(session, message)
        except sa.exc.DBAPIError:
            release.wait()

    try:
        report = report_of(shop.check, handle, skip=["race"], timeout=3)
    finally:
        release.set()
    assert findings(report) == {("STUCK", "error")}
    assert "    effects: 0\n" in report
    assert "    a delivery did not return within 3 s\n" in report
    assert report.endswith("\nThe later schedules were not tried. A delivery is still running.")


@on("aiosqlite")
def test_a_loop_that_retries_without_a_limit_is_named(shop):
    async def route(sessions, message):
        while True:
            try:
                async with sessions() as session:
                    await session.run_sync(handlers.claim_first, message)
                return True
            except sa.exc.OperationalError:
                await asyncio.sleep(0.01)

    report = report_of(shop.check_route, route, skip=["race"], timeout=3)
    assert findings(report) == {("STUCK", "crash")}
    assert "a loop that retries without a limit" in report
    assert "event loop" not in report


@on("sqlite3")
def test_a_stuck_message_shows_whether_it_was_applied(shop):
    report = report_of(shop.check, handlers.rejects_duplicates, skip=["race"])
    assert "STUCK [twice] when the acknowledgment is lost\n    effects: 1\n" in report


@on("sqlite3", "asyncpg", "pymysql")
def test_a_retry_without_the_check_repeats_a_commit_whose_reply_is_lost(shop):
    def apply(session, message):
        if not handlers.is_marked(session, message):
            handlers.mark(session, message)
        handlers.no_marker(session, message)

    def handle(session, message):
        if not handlers.is_marked(session, message):
            try:
                apply(session, message)
            except sa.exc.OperationalError:
                session.rollback()
                apply(session, message)

    report = report_of(shop.check, handle, skip=["race"])
    assert re.match(r"1 of .*\nREPEATED \[late crash\] when the database's reply is lost after step 5: COMMIT", report)
    assert shop.check(handle, skip=["race", "late crash"]) == 13
    assert shop.check(handle, skip=["race", "error"]) == 9


@on("asyncpg")
def test_a_sync_statement_that_blocks_the_event_loop_cannot_hang_the_test(shop):
    """The second copy blocks the loop on a lock, and the paused copy needs that loop to release it."""
    seen = set()

    async def route(sessions, message):
        if message in seen:
            with shop.observer.connect() as connection:
                handlers.claim(connection, message)
        seen.add(message)
        async with sessions() as session:
            await session.run_sync(handlers.claim_first, message)
        return True

    report = report_of(shop.check_route, route, timeout=3)
    assert findings(report) == {("STUCK", "race")}
    assert "A sync statement blocked the event loop: INSERT INTO orders" in report


@on("aiosqlite")
@pytest.mark.parametrize("options", [{}, {"effects": len}], ids=["failure", "refusal"])
def test_an_async_test_raises_without_the_frames_of_its_thread(shop, options):
    with pytest.raises((AssertionError, CannotTest)) as raised:
        shop.check(handlers.no_marker, skip=["race"], **options)
    files = [entry.path.name for entry in raised.traceback]
    assert set(files[files.index("testing.py") :]) == {"testing.py"}


def test_a_location_omits_launchers_and_the_standard_library():
    files = ["/env/bin/pytest", "/env/Scripts/pytest.exe/__main__.py", asyncio.__file__, "/shop/route.py", "<string>"]
    assert _describe_frames(FrameSummary(file, 7, "") for file in files) == "shop/route.py:7"


@pytest.mark.parametrize(
    ("calls", "shown"),
    [
        ("test_api api api", "test_api:1 api:2 api:3"),
        ("conftest test_api auth api api db", "auth:3 api:4 api:5 db:6"),
        ("test_api test_api test_api test_api", "test_api:2 test_api:3 test_api:4"),
        ("test_api harness harness test_api", "harness:2 harness:3 test_api:4"),
        ("api_test auth api a b c d e db", "auth:2 api:3 a:4 ... d:7 e:8 db:9"),
    ],
)
def test_a_long_location_keeps_the_route_and_the_statement(calls, shown):
    frames = [FrameSummary(f"/shop/{name}.py", line, "") for line, name in enumerate(calls.split(), start=1)]
    assert re.sub(r"shop/|\.py| >", "", _describe_frames(frames)) == shown


@on("sqlite3")
def test_a_refusal_after_a_failure_does_not_hide_it(shop):
    messages = []

    def route(sessions, message):
        messages.append(message)
        if len(set(messages)) > 3:  # a rate limit
            return False
        with sessions() as session:
            handlers.no_marker(session, message)
        return True

    report = report_of(shop.check_route, route, skip=["race"])
    assert findings(report) == {("REPEATED", "twice")}
    assert re.search("The later schedules were not tried. .* rate limit", report)


@on("sqlite3")
def test_an_unclear_difference_still_fails(shop):
    def describe(message):
        return "x" * shop.count_credits(message)

    report = report_of(shop.check, handlers.no_marker, effects=describe, skip=["race"])
    assert ("LOST OR REPEATED", "twice") in findings(report)


@pytest.mark.parametrize(
    ("before", "expected", "seen", "words"),
    [
        (100, 90, 80, {"REPEATED"}),
        (Decimal(0), Decimal(10), Decimal(5), {"LOST"}),
        ([], [1, 2], [1], {"LOST"}),
        ((0, "free"), (1, "pro"), (2, "free"), {"LOST", "REPEATED"}),
        ({}, {"mails": 1}, {"mails": 2}, {"REPEATED"}),
        ({"rows": []}, {"rows": [1]}, {"rows": [2]}, set()),
        ((1, "old"), (1, "new"), (0, "old"), {"LOST"}),
        (1, 1, 2, set()),
        (5, 6, 0, {"LOST"}),
        (None, "paid", "refunded", set()),
    ],
)
def test_differences_are_named(before, expected, seen, words):
    assert _name_differences(before, expected, seen) == words
