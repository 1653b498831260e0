"""The steps that `--amend` prints restore a deployed revision from Git, or revert one that no commit has."""

import re
import shutil
import sqlite3
from contextlib import closing

import pytest

from tests.generator.repository.applications import repository
from tests.generator.repository.histories import STANDALONE, add_table, application, revisions
from tests.support.printed import commit_all, run_command
from tests.support.repositories import count, execute, fill, value

TOPIC = "extra_columns: {topic: string(40)}\n"
LONGER_KEY = "key: {message_id: uuid, tenant: bigint}\n"


@pytest.fixture
def shop(tmp_path, sqlite_url):
    """Provide an application with the table `account`, in a folder whose name needs quotes."""
    tree = application(tmp_path / "my shop", sqlite_url)
    add_table(tree, "account")
    return tree


def columns(url):
    return set((value(url, "SELECT group_concat(name) FROM pragma_table_info('inbox')") or "").split(",")) - {""}


def recovery_commands(output):
    """Return the commands in the indented lines below the note."""
    (steps,) = re.findall(r"(?m)^revisions? .* there\n((?:  .*\n)+)", output)
    return re.findall(r"`([^`]+)`", steps)


def recover(tree, output, url):
    """Follow the note, which must leave the project as it was, and then migrate."""
    before = tree.files()
    for command in recovery_commands(output):
        run_command(command, cwd=tree.root)
    assert tree.files() == before
    tree.migrate(url, "upgrade heads")
    assert count(url, "account") == 1


@pytest.mark.parametrize("settings", ["", "migrations: {branch: inbox}\n"], ids=["one history", "labelled branch"])
def test_replaced_first_revision(shop, sqlite_url, settings):
    shop.generate("--configure", spec=STANDALONE + settings)
    shop.migrate(sqlite_url, "upgrade heads")
    recover(shop, shop.generate("--amend", spec=STANDALONE + settings + LONGER_KEY), sqlite_url)
    assert "tenant" in columns(sqlite_url)


def test_deployed_revision_is_recovered_from_git(shop, sqlite_url):
    shop.generate("--configure", spec=STANDALONE)
    shop.generate(spec=STANDALONE + TOPIC)
    shop.migrate(sqlite_url, "upgrade head")
    fill(sqlite_url, shop.inbox(), rows=2)
    execute(sqlite_url, "UPDATE inbox SET topic = 'paid'")
    deployed = shop.lock.head
    scripts = set(shop.root.glob("golden/**/0*.sql"))
    assert any(deployed in path.name for path in scripts)
    shutil.rmtree(shop.root / ".git")  # The fixture only imitates a repository.
    commit_all(shop.root)

    output = shop.generate("--amend", spec=STANDALONE + TOPIC + "retention: 45d\n")
    assert deployed not in revisions(shop)
    if_deployed, if_disposable = output.split("only for a database whose data you can lose:")
    assert "alembic downgrade" not in if_deployed
    assert "alembic downgrade" in if_disposable
    assert (
        "delete the new files, restore the old ones, the lock file and the generated files from Git, "
        "and run again without --amend"
    ) in if_deployed

    run_command("git clean --force", cwd=shop.root)
    run_command('git restore . ":(exclude)orders.yaml"', cwd=shop.root)
    shop.generate()

    run_command("inboxgen check", cwd=shop.root)
    shop.migrate(sqlite_url, "upgrade head")
    assert shop.lock.head == deployed
    assert set(shop.root.glob("golden/**/0*.sql")) == scripts
    assert "45d" in (shop.root / "orders.yaml").read_text()
    assert count(sqlite_url, "inbox", "topic = 'paid'") == 2


def test_markers_stop_the_recovery(shop, sqlite_url):
    shop.generate("--configure", spec=STANDALONE)
    shop.migrate(sqlite_url, "upgrade head")
    fill(sqlite_url, shop.inbox(), rows=2)
    output = shop.generate("--amend", spec=STANDALONE + LONGER_KEY)
    with pytest.raises(AssertionError, match="-x drop_inbox=inbox"):
        recover(shop, output, sqlite_url)
    assert count(sqlite_url, "inbox") == 2


def test_removed_revisions(shop, sqlite_url):
    shop.generate("--configure", spec=STANDALONE)
    shop.generate(spec=STANDALONE + TOPIC + "uniqueness: constraint\n")
    assert len(revisions(shop)) == 4
    shop.migrate(sqlite_url, "upgrade head")
    fill(sqlite_url, shop.inbox(), rows=2)
    recover(shop, shop.generate("--amend", spec=STANDALONE), sqlite_url)
    assert "topic" not in columns(sqlite_url)
    assert count(sqlite_url, "inbox") == 2


def test_moved_and_regenerated_revision(shop, sqlite_url):
    shop.generate("--configure", spec=STANDALONE)
    first = shop.lock.head
    shop.generate(spec=STANDALONE + TOPIC)
    add_table(shop, "audit", parent=first)
    shop.migrate(sqlite_url, "upgrade heads")
    for outcome in ("was replaced by", "was regenerated"):
        output = shop.generate("--amend")
        assert outcome in output
        recover(shop, output, sqlite_url)
        assert value(sqlite_url, "SELECT group_concat(version_num) FROM alembic_version") == shop.lock.head
        assert count(sqlite_url, "audit") == 1


def test_sql_files_from_the_parent_folder(tmp_path, sqlite_url):
    def apply(path):
        with closing(sqlite3.connect(sqlite_url.database)) as connection:
            # Only the sqlite3 shell knows this command. Python always stops at the first error.
            connection.executescript((tmp_path / path).read_text().replace(".bail on", ""))

    spec = STANDALONE + "migrations: none\n"
    tree = repository(tmp_path / "shop", {})
    tree.generate(spec=spec)
    apply("shop/golden/orders/sqlite/schema.sql")
    apply(re.search(r"apply (\S+)", tree.new_from_parent(spec + TOPIC).output)[1])
    output = tree.new_from_parent(spec + TOPIC.replace("topic", "subject"), "--amend").output
    _, replacement = scripts = re.findall(r"apply (\S+)", output)
    for script in scripts:
        apply(script)
    assert replacement.startswith("shop/golden/")
    assert columns(sqlite_url) & {"topic", "subject"} == {"subject"}


def test_copies_are_not_committed_and_a_dry_run_writes_none(shop):
    shop.generate("--configure", spec=STANDALONE)
    shop.generate("--amend", "--dry-run", spec=STANDALONE + LONGER_KEY)
    assert not list(shop.root.glob(".inboxgen*"))
    output = shop.generate("--amend")
    assert ".inboxgen-replaced" in recovery_commands(output)[0]
    shutil.rmtree(shop.root / ".git")  # The fixture only imitates a repository.
    commit_all(shop.root)
    assert ".inboxgen" not in run_command("git ls-files", cwd=shop.root)
