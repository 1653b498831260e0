"""A revision starts with what a reviewer reads, and has only the functions and notes that it needs."""

import re

import pytest

from inboxgen.changes import order
from inboxgen.dialects import DATABASES
from inboxgen.model import Dialect
from tests.support.alembic_projects import AUTOGENERATE_CHECK_LINES, first_revision, make_inbox


def test_sections_are_in_review_order():
    source = first_revision(make_inbox())
    sections = ["create inbox", "Migrate first", "\ndef upgrade", "\ndef downgrade", "\ndef has_x_argument"]
    assert sorted(sections, key=source.index) == sections


@pytest.mark.parametrize("dialect", [Dialect.POSTGRESQL, Dialect.SQLITE, Dialect.MSSQL])
def test_other_databases_are_not_mentioned(dialect):
    texts = (
        first_revision(make_inbox(dialects=(dialect,))),
        order.rename_table([dialect], "inbox", renames_columns=False),
        order.rename_columns([dialect], "inbox", "inbox_next"),
        order.restore_table_name([dialect], "inbox", "inbox_next"),
    )
    for text in map(str.lower, texts):
        mentioned = {other for other in Dialect if other in text or DATABASES[other].title.lower() in text}
        assert mentioned == {dialect}


@pytest.mark.parametrize("dialect", Dialect)
def test_a_revision_defines_only_the_functions_that_it_calls(dialect):
    source = first_revision(make_inbox(dialects=(dialect,)))
    helpers = set(re.findall(r"^def (\w+)", source, re.MULTILINE)) - {"upgrade", "downgrade", "keep_inbox"}
    assert helpers
    assert [name for name in helpers if not re.search(rf"(?<!def )\b{name}\(", source)] == []


def test_creating_the_inbox_on_postgresql_stays_short():
    source = first_revision(make_inbox(dialects=(Dialect.POSTGRESQL,)))
    lines = source.splitlines()
    for_reason = re.findall(
        r"from \S+ import DBAPIError\n|@contextmanager\ndef reason_last.*?\n\n\n", source, re.DOTALL
    )
    lines_for_reason = "".join(for_reason).count("\n")
    assert lines_for_reason == 12
    for_autogenerate = re.findall(r"from alembic\..*?\n|@comparators.*?\n\n\n", source, re.DOTALL)
    lines_for_autogenerate = "".join(for_autogenerate).count("\n")
    assert lines_for_autogenerate == AUTOGENERATE_CHECK_LINES
    assert len(lines) - lines_for_reason - lines_for_autogenerate <= 83
    assert max(map(len, lines)) <= 88
