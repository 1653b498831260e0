"""Restricted consumers and operators keep working if the user follows the printed steps of an edit."""

import re
from contextlib import contextmanager

import pytest

from tests.databases.migrations.databases import database
from tests.product.steps.edits import WIDER_KEY
from tests.product.steps.project import Project
from tests.product.steps.user import User
from tests.support.repositories import count
from tests.support.servers import NoServer

DEAD_LETTERS = {"dead_letters": {"max_failures": 1}}
RECORD_FAILURE = (
    "orders_inbox.record_failure(sessions, 'credit', orders_inbox.MessageKey(message_id='bad'), b'{}', {}, KeyError())"
)


@contextmanager
def operator_of(server):
    """Create another user without privileges, and provide its URL."""
    name = f"{server.runtime.username}_operator"
    server.run(f"CREATE USER {name}")
    try:
        yield server.runtime.set(username=name)
    finally:
        if server.engine == "postgresql":
            server.run(f"DROP OWNED BY {name}")
        server.run(f"DROP USER {name}")


@pytest.fixture
def first_settings():
    return {"retention": "30d"}


@pytest.fixture
def project(request, tmp_path, first_settings):
    """Provide a deployed inbox whose consumers and operator have only the privileges that schema.sql lists."""
    try:
        with database(request.param, tmp_path) as server, operator_of(server) as operator_url:
            made = Project(tmp_path, server.owner, first_settings)
            made.add_inbox()
            made.consumer_url = server.runtime
            made.operator_url = operator_url
            schema = (made.root / f"golden/orders/{server.engine}/schema.sql").read_text()
            made.grant(["GRANT INSERT ON effect TO consumer_user;", *re.findall("GRANT .*;", schema)])
            yield made
    except NoServer as missing:
        pytest.skip(str(missing))


def assert_purges(project, table="inbox"):
    assert count(project.url, table) > 0
    project.age_markers("TRUE", table)
    project.maintain("purge")
    assert count(project.url, table) == 0


def follow(project, settings):
    project.edit(settings)
    User(project).run_new()
    project.assert_works()
    project.assert_up_to_date()


# The next test stores one on PostgreSQL.
@pytest.mark.parametrize("project", ["mysql", "mariadb"], indirect=True)
def test_the_first_dead_letter_is_stored(project):
    follow(project, DEAD_LETTERS)
    project.evaluate(RECORD_FAILURE)
    assert count(project.url, "orders_dead_letters") == 1
    assert_purges(project)


@pytest.mark.parametrize("project", ["postgresql"], indirect=True)
def test_one_of_several_revisions_needs_a_grant(project):
    follow(project, DEAD_LETTERS | WIDER_KEY)
    project.evaluate(RECORD_FAILURE)
    assert count(project.url, "orders_dead_letters") == 1
    assert_purges(project)


@pytest.mark.parametrize("project", ["postgresql"], indirect=True)
def test_the_table_moves_to_another_schema(project):
    follow(project, {"table": {"schema": "messaging"}})
    assert project.has_table("inbox") is False
    assert_purges(project, "messaging.inbox")


@pytest.mark.parametrize("project", ["mysql", "mariadb"], indirect=True)
@pytest.mark.parametrize(
    "settings",
    [{"table": "seen"}, {"key": {"ref": {"type": "string(40)", "was": "message_id"}}}],
    ids=["table", "column"],
)
def test_privileges_do_not_follow_a_rename(project, settings):
    follow(project, settings)
    assert_purges(project, settings.get("table", "inbox"))


@pytest.mark.parametrize("project", ["postgresql"], indirect=True)
@pytest.mark.parametrize("first_settings", [{}])
def test_the_edit_adds_the_first_commands(project):
    follow(project, DEAD_LETTERS)
    project.maintain("stats")


@pytest.mark.parametrize("project", ["postgresql"], indirect=True)
@pytest.mark.parametrize("first_settings", [{"retention": "30d", "telemetry": True}])
def test_the_gauges_include_a_new_outbox(project):
    outbox = {"broker": "own", "publishes": {"Paid": {"to": "paid"}}}
    project.edit({"messages": {"Paid": {"amount": "int"}}, "outbox": outbox})
    output = project.generate()
    project.run("alembic upgrade head")
    project.grant(re.findall("GRANT .*;", output))
    project.deploy()
    assert "outbox_waiting_messages" in project.maintain("stats --prometheus")


@pytest.mark.parametrize("project", ["postgresql"], indirect=True)
@pytest.mark.parametrize("first_settings", [{}])
def test_an_edit_without_a_revision_needs_grants(project):
    follow(project, {"hold_cursor": False, "retention": "30d"})
    assert count(project.consumer_url, "inbox", "has_table_privilege('inbox', 'DELETE')") > 0
    assert_purges(project)
