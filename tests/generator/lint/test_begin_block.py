"""In `with session.begin():`, code that ends a path in the flow hides no mistake."""

import re
from textwrap import dedent, indent

import pytest

from tests.generator.lint.checks import CALLER, check

PRELUDE = """\
import httpx
from contextlib import contextmanager
from sqlalchemy import insert
from orders_inbox import begin, claim_credit, service_session
from shop.db import db, factory

def each(session):
    yield pay(session)

@contextmanager
def timed(session):
    pay(session)
    yield
"""
FORMS = {
    "plain": "with session.begin():\n    if claim_credit(session, key):\n{work}",
    "recipe": "with begin(session):\n    if claim_credit(session, key):\n{service}",
    "recipe with flask": "with begin(session=db.session):\n    if claim_credit(db.session, key):\n{service}",
    "factory": "with factory.begin() as session:\n    if claim_credit(session, key):\n{work}",
    "inner": "with session.begin():\n    if claim_credit(session, key):\n{service}",
    "flask": "with db.session.begin():\n    if claim_credit(db.session, key):\n{service}",
}
HIDING_CODE = {
    "comprehension": "[pay(session) for item in items]",
    "generator": "list(each(session))",
    "context manager": "with timed(session):\n    print(1)",
    "method named like a commit": "repository.get_commit()\npay(session)",
    "method named like Celery's retry": "pay(session)\nclient.retry()",
}
SWALLOWS = "try:\n    session.execute(insert(Payment))\nexcept Exception:  # L112?\n    print(1)"
MISTAKES = {
    "L101": "with factory() as other:\n    other.execute(insert(Payment))  # L101?",
    "L105": "httpx.post(URL)  # L105?",
    "L112": SWALLOWS,
    "W114": "account = session.get(Account, 1)\naccount.paid += 1  # W114",
}
PASSES = SWALLOWS.replace("  # L112?", "")
RETURNS = "\n    return False\nreturn True"
# The body of `pay`, and the work that calls it.
CASES = {
    "unrelated raise": (SWALLOWS, "pay(session)\nif late:\n    raise LookupError"),
    "discarded result": (SWALLOWS + RETURNS, "pay(session)\nif late:\n    raise LookupError"),
    "result that is only returned": (SWALLOWS + RETURNS, "repository.get_commit()\nreturn pay(session)"),
    "send after a rollback that raises": (
        "if late:\n    session.rollback()\n    raise LookupError\nhttpx.post(URL)  # L105?",
        "[pay(session) for item in items]",
    ),
    "error, and no warning for a second call": (
        "httpx.post(URL)  # L105",
        "pay(session)\n[pay(session) for _ in items]",
    ),
    "tested result": (PASSES + RETURNS, "if not pay(session):\n    raise RuntimeError"),
    "flag for success": (
        "ok = False\n" + PASSES + "\nelse:\n    ok = True\nif not ok:\n    raise OSError",
        "pay(session)",
    ),
    "collected errors": (PASSES.replace("print", "errors.append"), "pay(session)\nif errors:\n    raise errors[0]"),
    "rollback instead of a raise": (SWALLOWS.replace("print(1)", "session.rollback()"), "pay(session)"),
    "rollback before a raise": (PASSES.replace("print(1)", "session.rollback()\n    raise"), "pay(session)"),
    "alert before a raise": ("if late:\n    httpx.post(URL)\n    raise LookupError", "pay(session)"),
    "alert in a function that raises": ("httpx.post(URL)\nraise LookupError", "if late:\n    pay(session)"),
    "send in a function that can return before it raises": (
        "httpx.post(URL)  # L105?\nif paid:\n    return\nraise LookupError",
        "[pay(session) for item in items]",
    ),
    "send below a commit": ("if late:\n    session.commit()\n    return\nhttpx.post(URL)  # L105", "pay(session)"),
}


def lint(project, pay, route, keyword="", helpers=""):
    functions = (
        f"def pay(session):\n{indent(pay, '    ')}\n\n{keyword}def route(session, key):\n{indent(route, '    ')}\n"
    )
    check(project, PRELUDE + helpers + functions, CALLER)


def route_of(form, work):
    opening = "with service_session(session) as session:"
    if form == "flask":
        opening, work = "with service_session(db.session):", work.replace("(session)", "(db.session)")
    return FORMS[form].format(work=indent(work, " " * 8), service=indent(f"{opening}\n{indent(work, '    ')}", " " * 8))


@pytest.mark.combine("pay", "work")
@pytest.mark.parametrize("work", HIDING_CODE.values(), ids=HIDING_CODE)
@pytest.mark.parametrize("pay", MISTAKES.values(), ids=MISTAKES)
def test_harmless_code_hides_no_mistake(project, pay, work):
    lint(project, pay, route_of("plain", work))


@pytest.mark.combine("pay", "form")
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("pay", MISTAKES.values(), ids=MISTAKES)
def test_each_form_of_the_block_is_checked(project, pay, form):
    lint(project, pay, route_of(form, HIDING_CODE["comprehension"]))


@pytest.mark.parametrize(("pay", "work"), CASES.values(), ids=CASES)
def test_only_work_that_can_reach_the_commit_is_reported(project, pay, work):
    lint(project, pay, route_of("plain", work))


@pytest.mark.parametrize(
    "block",
    [
        "if not claim_credit(session, key):\n    return [pay(session) for item in items]",
        "if claim_credit(session, key):\n    return\npay(session)",
        "[pay(session) for item in items]\nif claim_credit(session, key):\n    print(1)",
    ],
    ids=["duplicate's branch", "after the new message's return", "before the claim"],
)
def test_a_send_that_is_not_a_new_messages_work_passes(project, block):
    lint(project, "httpx.post(URL)", f"with session.begin():\n{indent(block, '    ')}")


@pytest.mark.parametrize("form", ["inner", "flask"])
def test_an_unrelated_raise_does_not_hide_a_services_rollback(project, form):
    pay = "try:\n    session.add(Payment())\n    session.commit()\nexcept Exception:  # L112?\n    session.rollback()"
    route = route_of(form, "pay(session)\nif late:\n    raise LookupError")
    lint(project, pay, route)
    lint(project, pay.replace("  # L112?", "") + "\n    raise", route)


WRAPPER = """
def once(session, key, work):
    with session.begin():
        if claim_credit(session, key):
            repository.get_commit()
            return work(session)  # unread
"""


def test_a_test_of_the_result_after_the_block_is_too_late(project):
    lint(project, SWALLOWS + RETURNS, "if not once(session, key, pay):\n    raise RuntimeError", helpers=WRAPPER)


@pytest.mark.parametrize("pay", MISTAKES.values(), ids=MISTAKES)
def test_a_comment_at_the_call_that_leads_to_the_block_applies(project, pay):
    lint(project, pay, "once(session, key, pay)", helpers=WRAPPER)
    unmarked = re.sub(r"# [LW]\d+\??", "", pay)
    lint(project, unmarked, "once(session, key, pay)  # inboxgen: ignore[L101, L105, L112, W114]", helpers=WRAPPER)


def test_an_await_is_reported_without_a_path_to_the_commit(project):
    work = dedent("""\
        await client.get(URL)  # W123
        client.retry()""")
    lint(project, "pass", route_of("plain", work), "async ")


ANSWERS = {
    "nack": "if late:\n    channel.basic_nack(tag)  # W126\n    return",
    "ack": "pay(session)\nmessage.ack()  # W126",
    "offset": "pay(session)\nself.consumer.commit()  # W126",
    "nack before a raise": "if late:\n    msg.nak()\n    raise LookupError",
    "nack before a rollback": "if late:\n    message.nack()  # W126\n    session.rollback()\n    return",
    "another object": "review.reject()",
    "discarded message": "if late:\n    message.reject(requeue=False)  # W126\n    return",
    "seek": "if late:\n    consumer.seek(position)  # W126\n    return",
    "savepoint": "with session.begin_nested():\n    pay(session)\nmessage.ack()",
    "row": "message = session.get(Comment, 1)\nmessage.reject()  # unread",
}


@pytest.mark.parametrize("work", ANSWERS.values(), ids=ANSWERS)
def test_the_broker_is_answered_only_after_the_block(project, work):
    lint(project, "session.add(Payment())", route_of("plain", work))
