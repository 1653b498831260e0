"""With `migrations: none`, the printed `include_object` keeps autogenerate from dropping any table of the inbox."""

import re

from tests.generator.repository.applications import repository
from tests.generator.repository.histories import STANDALONE, application
from tests.support.alembic_projects import write
from tests.support.pages import read_page
from tests.support.servers import POSTGRESQL_DRIVER

NONE = "migrations: none\n"
EVERY_TABLE = """\
inbox: orders
dialects: [postgresql]
table: {partition: {by: message_id, count: 2}}
messages: {Changed: {id: uuid, version: bigint}}
consumers:
  credit: {handles: Changed, ignore_older: {entity: id, version: version, carries: state}}
dead_letters: {max_failures: 5}
"""


def printed_hooks(text):
    return re.findall("`(include_object=.*?)`", text)


def hidden_after(tree, spec):
    """Regenerate, and return the names in the printed hook."""
    write(tree.root, {"orders.yaml": spec})
    answer = tree.inboxgen("regenerate")
    assert answer.code == 0, answer.output
    return re.findall(r"name not in \[(.*?)\]", answer.output)


def test_the_hook_is_printed_whenever_there_is_a_new_table(tmp_path, sqlite_url):
    tree = application(tmp_path, sqlite_url)
    spec = "inbox: orders\nruntime: copy\ndialects: [sqlite]\nconsumers: [credit]\n"
    assert printed_hooks(tree.generate(spec=spec)) == []
    spec += NONE
    assert hidden_after(tree, spec) == ["'inbox'"]
    spec += "retention: 30d\n"
    assert hidden_after(tree, spec) == []
    spec += "dead_letters: {max_failures: 5}\n"
    assert hidden_after(tree, spec) == ["'inbox', 'orders_dead_letters'"]
    spec += "table: {name: seen, was: inbox}\n"
    assert hidden_after(tree, spec) == ["'inbox', 'orders_dead_letters', 'seen'"]


def test_a_new_inbox_gets_the_hook_of_the_guide(tmp_path, sqlite_url):
    (hook,) = printed_hooks(application(tmp_path, sqlite_url).generate(spec=STANDALONE + NONE))
    assert printed_hooks(read_page("migrations.md")) == [hook]


def test_a_project_without_alembic_gets_no_hook(tmp_path):
    assert "autogenerate" not in repository(tmp_path, {}).generate(spec=STANDALONE + NONE)


def test_the_hook_hides_side_tables_and_partitions(tmp_path, postgresql_url):
    url = postgresql_url.set(drivername=POSTGRESQL_DRIVER)
    tree = application(tmp_path, url)
    tree.generate(spec=EVERY_TABLE)
    (hook,) = printed_hooks(tree.generate(spec=EVERY_TABLE + NONE))
    tree.migrate(url, "upgrade head")
    unhidden = tree.alembic(url, "revision --autogenerate -m unhidden")
    assert "autogenerate would drop" in unhidden.stdout + unhidden.stderr
    assert list(tmp_path.glob("migrations/versions/*_unhidden.py")) == []

    env = tmp_path / "migrations/env.py"
    env.write_text(env.read_text().replace("target_metadata=", f"{hook}, target_metadata="))
    tree.migrate(url, "check")
