"""The work on a claim grows linearly with its code, and stops at a limit."""

import re

import pytest

from inboxgen.lint import limit
from tests.generator.lint.conftest import HANDLER, SPEC
from tests.generator.lint.routes import long_route

SHORT_ROUTE = """
from orders_inbox import claim_credit

def receive(session, key):
    claim_credit(session, key)
    session.commit()
"""
# Each kind of code has rules that ask about the paths from every such place.
REPEATED = {
    "caught errors": "try: session.execute(UPDATE)\n        except Exception: print(1)",
    "early commits": "if key.a: session.commit()\n        if key.b: session.add(row)",
    "rollbacks": "try: session.add(row)\n        except KeyError: session.rollback()",
}


@pytest.fixture
def caller(project):
    project.write("orders.yaml", SPEC + "transaction: caller\nconsumers: [credit]\n")
    project.write("orders_inbox/__init__.py", "")
    return project


def steps(project, monkeypatch, code):
    counted = []
    monkeypatch.setattr(limit.Work, "count", lambda _, steps=1: counted.append(steps))
    project.write("route.py", code)
    project.run("lint", "orders.yaml")
    return sum(counted)


def repeating(statements, count):
    head = "from orders_inbox import claim_credit\ndef receive(session, key):\n    if claim_credit(session, key):\n"
    return head + f"        {statements}\n" * count + "    session.commit()\n"


@pytest.mark.parametrize("kind", ["services", *REPEATED])
def test_ten_times_the_code_takes_ten_times_the_steps(caller, monkeypatch, kind):
    routes = [long_route(count) if kind == "services" else repeating(REPEATED[kind], count) for count in (20, 200)]

    small, large = (steps(caller, monkeypatch, route) for route in routes)

    assert 5 * small < large <= 10 * small


def test_file_that_is_named_beside_its_spec_is_checked_once(caller, monkeypatch):
    through_spec = steps(caller, monkeypatch, long_route(5))
    counted = []
    monkeypatch.setattr(limit.Work, "count", lambda _, steps=1: counted.append(steps))

    caller.run("lint", "orders.yaml", "route.py")

    assert sum(counted) == through_spec


def test_unfinished_claim_is_a_note(caller, monkeypatch):
    caller.write("route.py", long_route(50))
    status, out, err = caller.run("lint", "orders.yaml")
    assert (status, out.count("warning[L112]"), err) == (0, 50, "")  # Each service swallows its error.
    monkeypatch.setattr(limit, "MAX_STEPS", 1000)

    status, out, err = caller.run("lint", "orders.yaml")

    assert (status, out.count("warning[L112]")) == (0, 50)  # What was found before the limit is kept.
    assert err.splitlines()[:2] == [
        "note: the check of this code stopped after 1,000 steps, so problems may be missing:",
        "  route.py:356:8: `claim_credit`",
    ]


def test_other_claims_are_still_checked(caller, monkeypatch):
    caller.write("a.py", long_route(50))
    caller.write("b.py", SHORT_ROUTE)
    monkeypatch.setattr(limit, "MAX_STEPS", 1000)

    status, out, err = caller.run("lint", "orders.yaml")

    assert status == 1
    assert re.findall(r"(?m)^\S+ error\S+", out) == ["b.py:5:5: error[L109]:"]
    assert "a.py:" in err
    assert "b.py:" not in err


def test_each_claim_of_a_function_has_its_own_limit(caller, monkeypatch):
    claims = "    if claim_credit(session, key): session.add(row)\n    session.commit()\n" * 20
    caller.write("route.py", "from orders_inbox import claim_credit\ndef receive(session, key):\n" + claims)
    monkeypatch.setattr(limit, "MAX_STEPS", 1500)

    assert caller.run("lint", "orders.yaml") == (0, "no problems in 20 handlers\n", "")


def test_function_whose_trace_does_not_reach_its_claim_is_named(caller, monkeypatch):
    caller.write("route.py", SHORT_ROUTE.replace("    claim_", "    print(1)\n" * 50 + "    claim_"))
    monkeypatch.setattr(limit, "MAX_STEPS", 100)

    status, out, err = caller.run("lint", "orders.yaml")

    assert (status, out) == (0, "")
    assert err.splitlines()[1] == "  route.py:4:1: `receive`"
    assert "no handlers" not in err


def test_unfinished_handler_is_named(project, monkeypatch):
    project.write(HANDLER, "def handle(session, message):\n" + "    print(1)\n" * 50)
    monkeypatch.setattr(limit, "MAX_STEPS", 100)

    status, out, err = project.run("lint", "orders.yaml")

    assert (status, out) == (0, "")
    assert err.splitlines()[1].startswith(f"  {HANDLER}")
