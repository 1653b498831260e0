"""Consumers with a restricted database user keep working if the user follows the printed steps of an edit."""

import re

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


@pytest.fixture
def project(request, tmp_path):
    """Provide a deployed inbox whose consumers have only the privileges that schema.sql lists."""
    try:
        with database(request.param, tmp_path) as server:
            made = Project(tmp_path, server.owner, {})
            made.add_inbox()
            made.consumer_url = server.runtime
            schema = (made.root / f"golden/orders/{server.engine}/schema.sql").read_text()
            made.grant(["GRANT INSERT ON effect TO consumer_user", *re.findall("GRANT .* TO consumer_user", schema)])
            yield made
    except NoServer as missing:
        pytest.skip(str(missing))


def follow(project, settings):
    project.edit(settings)
    User(project).run_new()
    project.assert_works()
    project.assert_up_to_date()


@pytest.mark.parametrize("project", ["postgresql", "mysql", "mariadb"], indirect=True)
def test_the_first_dead_letter_is_stored(project):
    follow(project, DEAD_LETTERS)
    project.evaluate(RECORD_FAILURE)
    assert count(project.url, "orders_dead_letters") == 1


@pytest.mark.parametrize("project", ["postgresql"], indirect=True)
def test_one_of_several_revisions_needs_a_grant(project):
    follow(project, DEAD_LETTERS | WIDER_KEY)
    project.evaluate(RECORD_FAILURE)
    assert count(project.url, "orders_dead_letters") == 1


@pytest.mark.parametrize("project", ["postgresql"], indirect=True)
def test_the_table_moves_to_another_schema(project):
    follow(project, {"table": {"schema": "messaging"}})
    assert project.has_table("inbox") is False


@pytest.mark.parametrize("project", ["mysql", "mariadb"], indirect=True)
@pytest.mark.parametrize(
    "settings",
    [{"table": "seen"}, {"key": {"ref": {"type": "string(40)", "was": "message_id"}}}],
    ids=["table", "column"],
)
def test_privileges_do_not_follow_a_rename(project, settings):
    follow(project, settings)
