"""A finding is an error only with evidence. If a correct program looks the same to the linter, it is a warning."""

import json
from textwrap import dedent, indent

import pytest

from tests.generator.lint.checks import CALLER, INBOX, check

PRELUDE = """\
import httpx, tenacity, threading
from contextlib import contextmanager
from flask import abort
from sqlalchemy import delete, insert, select
from sqlalchemy.exc import IntegrityError, OperationalError
from orders_inbox import Marker, claim_credit, claim_credit_batch, deduplicate_credit, service_session
from shop.db import db, factory, scoped
from library import audit

def find(session):
    if order := session.get(Order, 1):
        return order
    raise LookupError

def handled(error):
    if error.is_harmless:
        return
    raise error

@contextmanager
def scoped_as(session):
    scoped.registry.set(session)
    yield
"""
FORMATS = ("text", "github", "json")
BATCH = "transaction: caller\nconsumers: {credit: {batch: whole}}\n"
# The settings of each place, and the code that calls `work` there.
PLACES = {
    "service in a handler": (
        INBOX,
        """
        def handle(session, message):
            with service_session(session, factory) as inner:
                if work(inner) is False:
                    raise RuntimeError
        """,
    ),
    "service in a block": (
        CALLER,
        """
        def route(session, key):
            with session.begin(), deduplicate_credit(session, key) as is_new:
                if is_new:
                    with service_session(session, factory) as inner:
                        work(inner)
        """,
    ),
    "service after a claim": (
        CALLER,
        """
        def route(session, key):
            if claim_credit(session, key):
                with service_session(session, factory) as inner:
                    work(inner)
            session.commit()
        """,
    ),
    "scoped service after a claim": (
        CALLER,
        """
        def route(key):
            if claim_credit(db.session, key):
                with service_session(db.session):
                    db.session.commit()
                    work(db.session)
            db.session.commit()
        """,
    ),
    "after a scoped service": (
        CALLER,
        """
        def route(key):
            if claim_credit(db.session, key):
                with service_session(db.session):
                    db.session.commit()
                work(db.session)
            db.session.commit()
        """,
    ),
    "after a function that ends with raise": (
        CALLER,
        """
        def route(session, key):
            if claim_credit(session, key):
                find(session)
                work(session)
            session.commit()
        """,
    ),
    "begin block without a path": (
        CALLER,
        """
        def route(session, key):
            with session.begin():
                if claim_credit(session, key):
                    [work(session) for item in items]
        """,
    ),
}
# The faulty body of `work` for each rule, and the nearest correct one.
WORK = {
    "L101": (
        "with factory() as other:\n    other.execute(insert(Payment))  # MARK",
        "with factory() as other:\n    other.execute(select(Payment))",
    ),
    "L103": (
        "@tenacity.retry  # MARK\ndef attempt():\n    session.execute(insert(Payment))\nattempt()",
        "@tenacity.retry\ndef attempt():\n    with session.begin_nested():\n        session.add(Payment())\nattempt()",
    ),
    "L105": ("httpx.post(URL)  # MARK", "httpx.post(URL, headers={'Idempotency-Key': KEY})"),
    "L107": (
        "threading.Thread(target=print, args=(session,)).start()  # MARK",
        "threading.Thread(target=print, args=(7,)).start()",
    ),
    "L108": ("session.execute(delete(Marker))  # MARK", "session.execute(select(Marker))"),
    "L112": (
        "try:\n    session.execute(insert(Payment))\nexcept Exception:  # MARK\n    print(1)",
        "try:\n    session.execute(insert(Payment))\nexcept Exception:\n    raise",
    ),
}


def program(place, body):
    settings, route = PLACES[place]
    return f"def work(session):\n{indent(body, '    ')}\n{dedent(route)}", settings


def is_in_service(place):
    return place.startswith(("service", "scoped service"))


def is_doubtful(place, code):
    return place == "begin block without a path" or (is_in_service(place) and code in ("L103", "L112"))


@pytest.mark.combine("place", "code")
@pytest.mark.parametrize("code", WORK)
@pytest.mark.parametrize("place", PLACES)
def test_each_mistake_has_the_severity_of_its_evidence(project, place, code):
    faulty, correct = WORK[code]
    for body in (faulty.replace("MARK", f"{code}?" if is_doubtful(place, code) else code), correct):
        text, settings = program(place, body)
        check(project, PRELUDE + text, settings)


OPTIONAL_WORK = """\
try:
    session.execute(insert(Statistic))
    session.commit()
except Exception:  # L112?
    session.rollback()"""
# Each of these is correct, so it must not fail the command.
CORRECT = {
    **{f"optional {place}": program(place, OPTIONAL_WORK) for place in PLACES if is_in_service(place)},
    "a service's result is checked": program("service in a handler", f"{OPTIONAL_WORK}\n    return False"),
    "the retry library rolls back": program(
        "service after a claim",
        dedent("""\
            @tenacity.retry(before_sleep=lambda _: session.rollback())  # L103?
            def attempt():
                session.execute(insert(Payment))
            attempt()"""),
    ),
    "each attempt has its own service session": (
        """
        @tenacity.retry
        def handle(session, message):
            with service_session(session, factory) as inner:
                inner.execute(insert(Payment))
                inner.commit()
        """,
        INBOX,
    ),
    "an alert before a call that raises": program(
        "begin block without a path", "if late:\n    httpx.post(ALERTS)  # L105?\n    abort(409)"
    ),
    "a rejection is logged before a call that raises": program(
        "begin block without a path",
        "if late:\n    with factory() as other:\n        other.add(Rejection())  # L101?\n    abort(409)",
    ),
    "a function may raise the caught error again": program(
        "after a function that ends with raise",
        "try:\n    session.execute(insert(Payment))\nexcept Exception as error:\n    handled(error)",
    ),
    "a send follows the commit of a replaced scoped session": (
        """
        def route(key):
            with factory.begin() as session, scoped_as(session):
                if claim_credit(session, key):
                    session.commit()
                    httpx.post(URL)  # L105?
        """,
        CALLER,
    ),
    "unknown code only reads the batch": (
        """
        def route(session, events):
            with session.begin(), claim_credit_batch(session, events) as new:  # L109?
                if new:
                    audit(session, events)
        """,
        BATCH,
    ),
    "unknown code only reads after the batch": (
        """
        def route(session, events):
            with claim_credit_batch(session, events) as new:
                session.add_all(new)
            for item in new:
                audit(session, item)
                session.commit()  # L102?
        """,
        BATCH,
    ),
}


@pytest.mark.parametrize(("text", "settings"), CORRECT.values(), ids=CORRECT)
def test_a_correct_program_gets_at_most_a_warning(project, text, settings):
    check(project, PRELUDE + dedent(text), settings)
    assert project.run("lint", "orders.yaml")[0] == 0


def test_a_caught_error_of_the_outer_session_is_an_error_in_a_service_too(project):
    route = """
        def route(session, key):
            if claim_credit(session, key):
                with service_session(session, factory):
                    try:
                        session.execute(insert(Payment))
                    except Exception:  # L112
                        print(1)
            session.commit()
    """
    check(project, PRELUDE + dedent(route), CALLER)


@pytest.mark.parametrize("order", [1, -1], ids=["warning first", "error first"])
def test_an_error_replaces_a_warning_at_the_same_line(project, order):
    places = ["begin block without a path", "after a function that ends with raise"][::order]
    routes = "".join(dedent(PLACES[place][1]) for place in places)
    check(project, f"{PRELUDE}def work(session):\n    httpx.post(URL)  # L105\n{routes}", CALLER)


def test_each_format_shows_a_lowered_error_as_a_warning(project):
    text, settings = program("begin block without a path", "httpx.post(URL)  # L105?")
    check(project, PRELUDE + text, settings)
    text, github, as_json = (project.run("lint", "orders.yaml", "--format", form)[1] for form in FORMATS)
    assert "warning[L105]: `httpx.post` sends an HTTP request inside the transaction, unless the code then" in text
    assert github.startswith("::warning ")
    assert [entry["severity"] for entry in json.loads(as_json)] == ["warning"]
