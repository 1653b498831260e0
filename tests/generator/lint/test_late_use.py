"""The warning about a service's session that is used after its block."""

import json

import pytest

from inboxgen.diagnostics.explain import explain
from inboxgen.lint.service_files import late_use_candidates
from tests.generator.lint.conftest import HANDLER, SPEC
from tests.support.pages import blocks

IMPORTS = """
import orders_inbox
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, closing, contextmanager, nullcontext
from orders_inbox import service_session
from orders_inbox.runtime import service_session as joined
from shop.db import db, factory
"""
REPORTED = """
def each_kind_of_use(session):
    with service_session(session) as inner:
        inner.commit()
    total = inner.scalar(TOTAL)  # W121
    session.add(Receipt(total))
    inner.close()  # W121
    inner.autoflush = False  # W121
    clean_up(inner)  # W121
    with inner:  # W121
        pass
    return inner  # W121

def clean_up(session):
    session.close()

async def other_spellings(session):
    async with orders_inbox.service_session(session) as first, joined(session) as second:
        alias = first
    await alias.close()  # W121
    await second.close()  # W121

def hides_the_outer_session(session):
    with service_session(session) as session:
        pass
    session.commit()  # W121

def after_an_error(session):
    try:
        with service_session(session) as inner:
            pay(inner)
    except ValueError:
        inner.rollback()  # W121

def after_a_return(session, is_new):
    inner = None
    try:
        if is_new:
            with service_session(session) as inner:
                return pay(inner)
    finally:
        if inner is not None:
            inner.close()  # W121

def bound_again_on_one_path(session, is_new):
    with service_session(session) as inner:
        pass
    if is_new:
        inner = factory()
    inner.close()  # W121

def in_the_next_iteration(session, orders):
    previous = None
    for order in orders:
        if previous is not None:
            previous.close()  # W121
        with service_session(session) as previous:
            continue

def after_a_break(session):
    while True:
        with service_session(session) as inner:
            break
    inner.close()  # W121

def in_a_second_block(session):
    with service_session(session) as first:
        pass
    with service_session(session) as second:
        first.add(row)  # W121

class Billing:
    def __init__(self, session):
        self.session = session

    def close(self):
        self.session.close()  # W121

def through_an_object(session):
    with service_session(session) as inner:
        billing = Billing(inner)
    billing.close()

def hides_an_enclosing_service(session):
    with service_session(session) as inner:
        with service_session(inner) as inner:
            pass
        inner.commit()  # W121

def through_a_chained_assignment(session):
    with service_session(session) as inner:
        first = second = inner
    first.close()  # W121

def through_an_assignment_expression(session):
    with service_session(session) as inner:
        pay(alias := inner)
    alias.close()  # W121

def through_a_closure(session):
    with service_session(session) as inner:
        def close():
            inner.close()  # W121
    close()

async def after_an_exit_stack(session):
    with ExitStack() as stack:
        first = stack.enter_context(service_session(session))
        first.commit()
    async with AsyncExitStack() as stack:
        second = await stack.enter_async_context(service_session(session))
    first.close()  # W121
    await second.close()  # W121

@asynccontextmanager
async def closes_late(session):
    try:
        async with service_session(session) as inner:
            yield inner
    finally:
        await inner.close()  # W121

with service_session(db.session) as at_import:
    pass
at_import.close()  # W121
"""
ALLOWED = """
def bound_again(session, sessions):
    with service_session(session) as inner:
        pass
    inner = factory()
    inner.close()
    with service_session(session) as inner:
        inner.commit()
    with factory() as inner:
        inner.commit()
    with service_session(session) as inner:
        inner.commit()
    print([inner.info for inner in sessions])
    for inner in sessions:
        inner.close()

def bound_by_a_clause(session, event):
    try:
        with service_session(session) as inner:
            pass
    except ValueError as inner:
        print(inner)
    match event:
        case {"data": inner}:
            print(inner)

def in_loops(session, orders):
    for order in orders:
        with service_session(session) as inner:
            inner.add(order)
        current = session
        if order.is_legacy:
            with service_session(session) as current:
                current.commit()
            continue
        current.add(order)

def left_by_a_break(session, orders):
    for order in orders:
        session.add(order)
        if order.is_last:
            with service_session(session) as session:
                break

def left_by_a_return(session, is_legacy):
    try:
        if is_legacy:
            with service_session(session) as session:
                return pay(session)
    finally:
        print("done")
    session.add(row)

def other_results(session):
    with service_session(session) as inner, open("log") as file:
        order = inner.get(Order, 1)
        rows = inner.scalars(ORDERS).all()
        billing = Billing(inner)
    print(order.id, rows, file.name, billing.total, inner is None)
    del inner
    session.commit()

def scoped():
    with service_session(db.session):
        db.session.commit()
    db.session.commit()

@contextmanager
def logged(session):
    yield session

def inner_blocks(session):
    with service_session(session) as inner:
        with inner.begin(), closing(inner), nullcontext(inner), logged(inner), service_session(inner) as nested:
            nested.commit()
        inner.close()

def entered_on_either_path(session, is_new):
    manager = service_session(session)
    if is_new:
        with manager as inner:
            inner.commit()
    else:
        with manager as inner:
            inner.rollback()

class Billing:
    def __init__(self, session):
        self.session = session
        self.total = 0

    def pay(self):
        outer = self.session
        with service_session(outer) as self.session:
            self.session.commit()
        self.session = outer
        self.session.flush()

@contextmanager
def open_billing(session):
    with service_session(session) as inner:
        yield Billing(inner)
        inner.commit()

def in_a_wrapper(session):
    with open_billing(session) as billing:
        billing.session.commit()

def connect(billing, session):
    with service_session(session) as billing.session:
        yield

def while_a_generator_is_suspended(session):
    billing = Billing(None)
    for _ in connect(billing, session):
        billing.session.commit()

def moved_to_another_stack(session):
    with ExitStack() as stack:
        inner = stack.enter_context(service_session(session))
        later = stack.pop_all()
    with later:
        inner.commit()

def silenced(session):
    with service_session(session) as inner:
        pass
    print(inner.info)  # inboxgen: ignore[W121]
"""
EMPTY_HANDLER = "def handle(session, message):\n    pass\n"
WRAPPER = """
@contextmanager
def get_db():
    outer = delivery.get()
    with joined(outer[0], factory) if outer else factory() as session:
        yield session
        session.commit()
"""
WRAPPER_OF_WRAPPER = """
from shop.sessions import get_db

def open_session():
    return get_db()
"""
USES_WRAPPER = """
from shop.helpers import open_session

def renew():
    with open_session() as first:
        first.commit()
    with open_session() as second:
        second.commit()
        first.close()  # W121
"""


@pytest.mark.parametrize("code", [REPORTED, ALLOWED], ids=["reported", "allowed"])
def test_only_a_use_after_the_block_is_reported(project, code):
    project.write("orders.yaml", SPEC + "transaction: caller\nconsumers: [credit]\n")
    project.write("orders_inbox/__init__.py", "")
    project.write(
        "shop/routes.py",
        IMPORTS + code + "\ndef receive(session):\n    return orders_inbox.claim_credit(session, key)\n",
    )

    project.assert_marked_lines_are_reported("orders.yaml")


@pytest.mark.parametrize("runtime", ["none", "copy"])
@pytest.mark.parametrize("api", ["sync", "async"])
def test_handler_of_each_kind_of_package_is_checked(project, runtime, api):
    project.write("orders.yaml", SPEC + f"consumers: [credit]\nruntime: {runtime}\napi: {api}\n")
    code = """
        from .. import service_session

        async def handle(session, message):
            async with service_session(session) as inner:
                await inner.commit()
            await inner.close()  # W121
    """
    project.write(HANDLER, code if api == "async" else code.replace("async ", "").replace("await ", ""))

    project.assert_marked_lines_are_reported("orders.yaml")


@pytest.mark.parametrize("path", ["orders.yaml", ".", "shop/plans", "shop/plans/renew.py"])
def test_wrappers_are_followed_into_other_files(project, path):
    generate(project)
    project.write("shop/sessions.py", IMPORTS + WRAPPER)
    project.write("shop/helpers.py", WRAPPER_OF_WRAPPER)
    project.write("shop/plans/renew.py", USES_WRAPPER)

    project.assert_marked_lines_are_reported(path)


def test_function_that_keeps_its_session_in_the_block_is_not_traced(tmp_path):
    path = tmp_path / "services.py"
    contained = "def load():\n    with get_db() as db:\n        row = db.get(Order, 1)\n    return row\n"
    late = "def close():\n    with get_db() as db:\n        pass\n    db.close()\n"
    path.write_text(late + contained + IMPORTS + WRAPPER)

    assert late_use_candidates([path]) == {path: {1}}


def test_file_outside_the_given_path_is_not_reported(project):
    generate(project)
    project.write("shop/routes.py", IMPORTS + REPORTED)
    project.write("shop/invalid.py", "with service_session(")

    assert project.run("lint", HANDLER) == (0, "no problems in 1 handler\n", "")


@pytest.mark.parametrize(
    "code",
    [
        "with service_session(",
        IMPORTS + "with service_session(db.session) as inner:\n    total = " + " + ".join(["1"] * 600),
        IMPORTS + "with service_session(db.session) as inner:\n    factory().execute('DELETE FROM inbox')",
    ],
    ids=["invalid", "deeply nested", "an error if it were a handler"],
)
def test_file_that_only_opens_a_service_cannot_fail_the_command(project, code):
    project.write(HANDLER, EMPTY_HANDLER)
    project.write("shop/services.py", code)

    assert project.run("lint", "orders.yaml")[:2] == (0, "no problems in 1 handler\n")


def test_explanation_shows_a_wrong_and_a_correct_handler(project):
    found = []
    for example in blocks(explain("W121")):
        project.write(HANDLER, example.text)
        status, out, _ = project.run("lint", "orders.yaml", "--format", "json")
        found.append((status, [entry["code"] for entry in json.loads(out)]))

    assert found == [(0, ["W121", "W121"]), (0, [])]


def generate(project):
    assert project.run("new", "orders.yaml", "--init-alembic")[0] == 0
    project.write(HANDLER, EMPTY_HANDLER)
