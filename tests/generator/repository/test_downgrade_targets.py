"""Each downgrade that is documented or printed leaves the application's earlier revisions and other branches alone."""

import re

import pytest

from inboxgen.diagnostics.commands import move_program
from inboxgen.diagnostics.explain import codes, explain
from tests.generator.repository.histories import STANDALONE, add_table, application, revisions
from tests.support.pages import DOCS, ROOT, read_page
from tests.support.printed import printed_command, run_command
from tests.support.repositories import count, fill, value

TARGETS = {"REVISION@REVISION-1", "REVISION:REVISION@REVISION-1"}


def tables(url):
    names = value(url, "SELECT group_concat(name) FROM sqlite_master WHERE type = 'table'")
    return set(names.split(",")) - {"alembic_version", "sqlite_sequence"}


@pytest.fixture(params=["after the application's revision", "on a branch of its own"])
def shop(request, tmp_path, sqlite_url):
    """Provide an inbox, the application's table `account`, and `audit` on a branch next to the inbox's revision."""
    tree = application(tmp_path / "shop", sqlite_url)
    parent = add_table(tree, "account") if request.param.startswith("after") else None
    tree.generate("--configure", spec=STANDALONE)
    add_table(tree, "audit", parent=parent)
    if parent is None:
        add_table(tree, "account", parent=None)
    return tree


def test_every_documented_downgrade_names_its_revision():
    pages = [path.read_text(encoding="utf-8") for path in (*DOCS.rglob("*.md"), ROOT / "README.md")]
    text = "\n".join((*pages, *map(explain, codes())))
    assert set(re.findall(r"(?:alembic|flask db) (?:-\S+ \S+ )*downgrade ([^\s`]+)", text)) == TARGETS


def test_the_documented_drop_reverts_only_the_inbox_and_later_revisions(shop, sqlite_url):
    first = revisions(shop)[shop.lock.head]
    later = add_table(shop, "later", parent=first.id)
    shop.migrate(sqlite_url, "upgrade heads")
    fill(sqlite_url, shop.inbox(), rows=2)
    page = read_page("migrations.md")

    listed = run_command(printed_command(page, "alembic history").replace("REVISION", first.id), cwd=shop.root)
    assert re.findall(r"-> (\w+)", listed) == [later, first.id]

    run_command(printed_command(page, "alembic -x drop_inbox").replace("REVISION", first.id), cwd=shop.root)
    assert tables(sqlite_url) == {"account", "audit"}
    assert count(sqlite_url, "account") == count(sqlite_url, "audit") == 1


def test_the_downgrade_that_amend_prints_keeps_other_branches(shop, sqlite_url):
    shop.migrate(sqlite_url, "upgrade heads")
    output = shop.generate("--amend", "--after", "mine2", spec=STANDALONE + "table: seen\n")
    for start in (move_program(), "alembic downgrade"):
        run_command(printed_command(output, start), cwd=shop.root)
    assert tables(sqlite_url) == {"account", "audit"}


def test_the_printed_downgrade_fails_in_a_checkout_without_its_revision(tmp_path, sqlite_url):
    tree = application(tmp_path / "shop", sqlite_url)
    parent = add_table(tree, "account")
    tree.generate("--configure", spec=STANDALONE)
    replaced = tree.lock.head
    rebased_onto = add_table(tree, "invoice", parent=parent)
    command = printed_command(tree.generate("--amend"), "alembic downgrade")
    tree.migrate(sqlite_url, f"upgrade {rebased_onto}")

    with pytest.raises(AssertionError, match=f"Can't locate revision identified by '{replaced}'"):
        run_command(command, cwd=tree.root)
    assert tables(sqlite_url) == {"account", "invoice"}


def test_the_downgrade_that_reverts_a_pending_change_keeps_other_branches(tmp_path, sqlite_url):
    tree = application(tmp_path, sqlite_url)
    tree.generate("--configure", spec=STANDALONE)
    first = tree.lock.head
    tree.generate(spec=STANDALONE + "key: {message_id: uuid, tenant: {type: bigint, backfill: '0'}}\n")
    add_table(tree, "audit", parent=first)
    tree.migrate(sqlite_url, "upgrade heads")

    answer = tree.new(STANDALONE)
    assert "R602" in answer.output
    run_command(printed_command(answer.output, "alembic downgrade"), cwd=tree.root)
    assert tables(sqlite_url) == {"inbox", "audit"}
    assert count(sqlite_url, "pragma_table_info('inbox')", "name = 'tenant'") == 0
