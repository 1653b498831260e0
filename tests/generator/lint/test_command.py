"""What `inboxgen lint` selects, prints and exits with."""

import contextlib
import json

import pytest
import yaml

from tests.generator.lint.conftest import HANDLER, SPEC
from tests.support.pages import ROOT
from tests.support.printed import run_printed

COMMITS = "def handle(session, message):\n    name = 'é'; session.commit()\n"


def test_generated_tree_is_found_from_any_path_and_by_the_hook(project, monkeypatch):
    consumers = """
consumers:
  credit: {}
  report: {batch: whole}
  card: {effect: external, lease: 1m, on_unknown: retry, idempotency_window: 24h}
broker: {kind: rabbitmq, lock_duration: 30m}
"""
    project.write("orders.yaml", SPEC + consumers)
    assert project.run("new", "orders.yaml", "--init-alembic")[0] == 0
    hooks = {hook["id"]: hook for hook in yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_text())}
    assert project.run(*hooks["inboxgen-lint"]["entry"].split()[1:]) == (0, "no problems in 3 handlers\n", "")

    (project.root / HANDLER).unlink()
    with contextlib.chdir("shop"):
        run_printed(project.run("lint", "../orders.yaml")[1], "inboxgen new")
    assert project.run("lint")[0] == 0

    project.write(HANDLER, "def handle(unit, event):\n    unit.execute('DELETE FROM inbox')  # L108")
    for paths in ((), (".",), (HANDLER,), ("orders_inbox", "orders.yaml")):
        project.assert_marked_lines_are_reported(*paths)
    monkeypatch.chdir("orders_inbox/handlers")
    assert project.run("lint", "credit.py")[1].startswith("credit.py:2:5: error[L108]")


def test_the_core_of_a_standalone_package_is_not_read_as_the_applications_code(project):
    project.write("orders.yaml", SPEC + "consumers: {credit: {batch: whole}}\ntransaction: caller\nmigrations: none\n")
    assert project.run("new", "orders.yaml")[0] == 0
    assert (project.root / "orders_inbox/_core").is_dir()
    route = """
        from orders_inbox import claim_credit

        def receive(session, key):
            with session.begin():
                if claim_credit(session, key):
                    session.add(row)
    """
    project.write("shop/routes.py", route)
    for arguments in ((), (".",), ("orders_inbox/_core", "shop"), (".", "--handler", "*commit*")):
        assert project.run("lint", *arguments) == (0, "no problems in 1 handler\n", "")


def test_text_and_github_formats(project):
    project.write("shop/service.py", COMMITS)
    project.write(HANDLER, "import shop.service\ndef handle(session, message):\n    shop.service.handle(session, 1)")
    status, out, _ = project.run("lint", HANDLER)
    assert status == 1
    assert out.startswith("shop/service.py:2:17: error[L102]: `session.commit` ends the inbox's transaction")
    assert f"(reached from {HANDLER}:3:5)" in out
    out = project.run("lint", HANDLER, "--format", "github")[1]
    assert out.startswith("::error file=shop/service.py,title=L102,line=2,col=17::")


@pytest.mark.parametrize(
    "content",
    [
        f"\n{COMMITS}".encode("utf-8-sig"),
        f"\f\n{COMMITS}".replace("\n", "\r\n").encode(),
        f"\n{COMMITS}".replace("\n", "\r").encode(),
        f"# coding: cp1252\n{COMMITS}".encode("cp1252"),
    ],
    ids=["bom", "crlf", "cr", "cp1252"],
)
def test_position_does_not_depend_on_the_encoding(project, content):
    project.write(HANDLER, content)
    assert project.run("lint", HANDLER)[1].startswith(f"{HANDLER}:3:17: error[L102]")


@pytest.mark.parametrize(
    ("content", "fix"),
    [
        (None, "check the path"),
        ("def handle(:", "correct the syntax"),
        (COMMITS.encode("utf-16"), "UTF-8"),
        (COMMITS.encode("cp1252"), "UTF-8"),
        ("handle = build()", "define `handle`"),
        ("def handle(session, message): " + "1 + " * 900 + "1", "split"),
    ],
    ids=["missing", "syntax", "utf-16", "undeclared encoding", "not a function", "deep"],
)
def test_unreadable_handler_does_not_hide_other_diagnostics(project, content, fix):
    if content:
        project.write(HANDLER, content)
    project.write("shop/other.py", COMMITS)
    status, out, err = project.run("lint", "orders.yaml", "shop", "--format", "json")
    error, violation = json.loads(out)
    assert (status, err, error["code"], violation["code"]) == (2, "", "L100", "L102")
    assert fix in error["fix"]


def test_unreadable_module_is_named_although_nothing_imports_it(project):
    project.write("shop/old.py", COMMITS.encode("utf-16"))
    project.write(HANDLER, "def handle(session, message): pass")
    status, _, err = project.run("lint", "orders.yaml")
    assert (status, err.count("skipped a file: shop/old.py")) == (0, 1)


def test_unreadable_import_is_noted(project):
    project.write("shop/service.py", "def pay(:")
    project.write(HANDLER, "from shop.service import pay\ndef handle(session, message): pay(session)")
    status, _, err = project.run("lint", HANDLER)
    assert status == 0
    assert "skipped a file: shop/service.py:1:9" in err


def test_spec_errors_are_reported_as_by_check(project):
    assert project.run("lint")[0] == 2
    project.write("orders.yaml", "inbox: [")
    assert project.run("lint", "orders.yaml") == project.run("check", "orders.yaml")
    project.write("orders.lock", "nonsense")
    assert project.run("lint", "orders.yaml")[0] == 3


@pytest.mark.parametrize("pattern", ["on_*", "@*.task"])
def test_existing_task_is_checked_on_request(project, pattern):
    task = """
        import httpx
        from shop.db import factory

        @celery.task(acks_late=True)
        def on_paid(order):
            with factory.begin() as session:
                session.add(order)
                httpx.post(order.url)  # L105
    """
    project.write("shop/tasks.py", task)
    assert "no handlers were found" in project.run("lint", "shop")[2]
    project.assert_marked_lines_are_reported("shop", "--handler", pattern)


def test_existing_task_may_commit_when_its_session_scope_ends(project):
    task = """
        from contextlib import contextmanager
        from shop.db import factory

        @contextmanager
        def session_scope():
            session = factory()
            try:
                yield session
                session.commit()
            finally:
                session.close()

        @contextmanager
        def committing(session):
            yield session
            session.commit()  # L102

        def on_paid(order):
            with session_scope() as session, committing(session):
                session.add(order)
                session.commit()  # L102
    """
    project.write("shop/tasks.py", task)
    project.assert_marked_lines_are_reported("shop", "--handler", "on_*")


def test_existing_task_may_take_its_session_from_a_generator(project):
    code = """
        from shop.db import factory

        def get_db():
            session = factory()
            try:
                yield session
            finally:
                session.close()

        def on_paid(order):
            session = next(get_db())
            session.commit()  # L102
    """
    project.write("shop/tasks.py", code)
    project.assert_marked_lines_are_reported("shop", "--handler", "on_*")


def test_a_session_parameter_is_recognized_through_an_alias(project):
    code = """
        from typing import Annotated
        from sqlalchemy.orm import Session

        Database = Annotated[Session, "primary"]

        def handle(unit: Database, message):
            unit.commit()  # L102
    """
    project.write("shop/tasks.py", code)
    project.assert_marked_lines_are_reported("shop")
