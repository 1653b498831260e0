"""Run the code blocks of the quickstart in an empty directory, and then those of each guide that continues it."""

import re
import shutil
import sqlite3
import sys
from contextlib import closing

import pytest
from sqlalchemy import NullPool, create_engine

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.workers import wait_until
from tests.product.docs.running_worker import worker
from tests.product.docs.terminal import Terminal
from tests.support.pages import blocks, extras_of_section, read_page, section, snippets, split_at

# The installation needs a package index, so the steps run in the tests' own environment.
_, STEPS = split_at("quickstart.md", "1. Generate the inbox")
MALFORMED_ID = "22222222-2222-4222-8222-222222222222"
ENGINE_FIXTURE = """\
# tests/test_credit.py
import os

import pytest
from sqlalchemy import create_engine

@pytest.fixture
def engine():
    return create_engine(os.environ["ORDERS_INBOX_TEST_URL"])
"""
VERDICTS = """\
# verdicts.py
from sqlalchemy import create_engine, text
from sqlalchemy.exc import DBAPIError

from orders_inbox import classify

engine = create_engine("sqlite:///shop.db", connect_args={"timeout": 0.1})


def attempt(sql):
    try:
        with engine.begin() as connection:
            connection.execute(text(sql))
    except DBAPIError as error:
        return classify(error)
    return "committed"


columns = "message_id, consumer, received_at"
print("same marker:", attempt(f"INSERT INTO inbox ({columns}) SELECT {columns} FROM inbox"))

attempt("CREATE UNIQUE INDEX IF NOT EXISTS ix_account_id ON account (id)")
print("same account:", attempt("INSERT INTO account VALUES (7, 0)"))

credit = "UPDATE account SET balance = balance + 1 WHERE id = 7"
with engine.begin() as other_writer:
    other_writer.execute(text(credit))  # holds the write lock until the block ends
    print("while locked:", attempt(credit))
print("retry:", attempt(credit))
"""
REDELIVER = """\
# redeliver.py
import sys

import orders_inbox
from route import sessions

message_id = "{message_id}"
{build_key}
message = orders_inbox.OrderPaid(account_id=7, cents=1)
print(getattr(orders_inbox, "consume_" + sys.argv[1])(sessions, key, message).outcome)
"""


@pytest.fixture(scope="module")
def quickstart(tmp_path_factory):
    """Follow the quickstart in real new processes, which find a missing import."""
    terminal = Terminal(tmp_path_factory.mktemp("quickstart"), starts_warm=False)
    for block in blocks(STEPS):
        if block.language != "sql":  # The table is only shown.
            terminal.follow(block)
    return terminal


@pytest.fixture
def terminal(quickstart, tmp_path):
    """Continue in a copy of the quickstart's directory."""
    terminal = Terminal(shutil.copytree(quickstart.directory, tmp_path / "shop"))
    terminal.environment.update(quickstart.environment)
    return terminal


@pytest.mark.tier("fast")
def test_the_quickstart_applies_each_credit_once_without_the_runtime(terminal):
    # The route test sends a related message to seven accounts: twice in each order, and in three races.
    assert query(terminal, "SELECT balance FROM account WHERE balance != 10") == [(20,)] * 7
    assert query(terminal, "SELECT 10 * COUNT(*) FROM inbox") == query(terminal, "SELECT SUM(balance) FROM account")
    assert query(terminal, "SELECT DISTINCT consumer, event_type FROM inbox") == [("credit", None)]
    assert not (terminal.directory / "orders_inbox/runtime.py").exists()
    assert not (terminal.directory / "orders_inbox/testing.py").exists()  # an optional part


@pytest.mark.tier("fast")
def test_the_quickstart_has_the_readmes_spec_and_installs_what_its_route_imports():
    assert snippets("quickstart.md", "yaml")[0] == snippets("../README.md", "yaml")[0]
    (installed,) = re.findall("pip install (.*)", snippets("quickstart.md", "sh")[0])
    (route,) = (code for code in snippets("quickstart.md", "python") if code.startswith("# route.py"))
    imported = set(re.findall(r"(?m)^(?:from|import) (\w+)", route))
    assert imported - sys.stdlib_module_names - set(installed.split()) == {"orders_inbox"}


def test_the_quickstart_quotes_the_snapshot():
    schema = read_page("../golden/orders/postgresql/schema.sql")
    assert snippets("quickstart.md", "sql") == [schema[schema.index("CREATE TABLE") : schema.index("\nCOMMENT ON")]]
    (signature,) = re.findall("def handle.*", STEPS)
    assert signature in read_page("../golden/orders/orders_inbox/handlers/credit.py")


@pytest.mark.tier("slow")
def test_the_route_test_fails_as_the_quickstart_says(terminal):
    route = terminal.directory / "route.py"
    route.write_text(substitute(route.read_text(), 'event["id"]', "str(uuid4())"))
    terminal.run("python -m pytest tests/test_route.py", exit_code=1)
    assert "REPEATED [twice]" in terminal.output


@pytest.mark.tier("slow")
def test_rabbitmq_walkthrough(target, terminal):
    ((earlier_markers,),) = query(terminal, "SELECT COUNT(*) FROM inbox")
    target.delete()  # The worker's --declare must create the queue.
    page, _ = split_at("runtime.md", "Replace your own loop")
    page = substitute(page, "amqp://guest:guest@localhost", target.url)
    page = substitute(page, "run credit", f"run credit={target.name}")
    page = substitute(page, 'routing_key="credit"', f'routing_key="{target.name}"')
    steps = iter(blocks(page))

    with worker(terminal, follow_until(terminal, steps, "orders_inbox run"), target):
        terminal.run(follow_until(terminal, steps, "python publish.py"))
        # Messages are consumed in order, and the malformed one is last.
        wait_until(lambda: query(terminal, "SELECT id FROM orders_dead_letters"), "a row in the dead-letter table")
        ((key,),) = query(terminal, "SELECT message_key FROM orders_dead_letters")
        assert MALFORMED_ID in key
        for block in steps:
            terminal.follow(block)

    assert " passed" in terminal.output
    assert "skipped" not in terminal.output
    assert target.is_empty()
    assert target.count(".dead") == 0
    assert query(terminal, "SELECT id FROM orders_dead_letters") == []

    cleanup, _ = section("operations.md", "The purge command").split("Without `--dry-run`")
    retention, regenerate, *_ = blocks(section("operations.md", "Delete old markers"))
    for block in (retention, regenerate, *blocks(cleanup)):
        terminal.follow(block)
    assert re.search("(?m)^0 markers would be deleted", terminal.output)
    terminal.run("python -m orders_inbox purge")
    assert query(terminal, "SELECT COUNT(*) FROM inbox") == [(earlier_markers + 1,)]


@pytest.mark.tier("slow")
@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_testing_page(postgresql_url, terminal, runtime):
    if runtime == "copy":
        terminal.write(snippets("runtime.md", "yaml")[0])
        terminal.write(blocks(section("runtime.md", "4. Test the handler"))[0].text)
        terminal.run("inboxgen new orders.yaml")
    url = postgresql_url.set(drivername="postgresql+psycopg")
    with create_engine(url, poolclass=NullPool).begin() as connection:
        connection.exec_driver_sql("CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER)")
    documented_url = "postgresql+psycopg://postgres@localhost/test"
    actual_url = url.render_as_string(hide_password=False)
    commands, _ = split_at("testing.md", "Rollback fixtures")
    fixture = section("testing.md", "Rollback fixtures")
    tests, _ = split_at("testing.md", "Run the checks in CI")
    follow(terminal, substitute(tests, documented_url, actual_url))
    assert " passed" in terminal.output
    assert "skipped" not in terminal.output
    follow(terminal, commands.removeprefix(tests))

    if runtime == "none":
        terminal.add_extras(extras_of_section("testing.md", "Rollback fixtures"))
    terminal.write(ENGINE_FIXTURE + "".join(block.text for block in blocks(fixture)))
    terminal.run("python -m pytest -q tests/test_credit.py")
    assert "1 passed" in terminal.output
    with create_engine(url, poolclass=NullPool).connect() as connection:
        assert connection.exec_driver_sql("SELECT * FROM inbox").all() == []


@pytest.mark.tier("slow")
def test_the_test_of_a_handler_that_publishes(terminal):
    outbox = "outbox: {broker: own, publishes: {OrderPaid: {to: paid}}}\n"
    terminal.write(snippets("runtime.md", "yaml")[0] + outbox)
    terminal.run("inboxgen new orders.yaml")
    terminal.write(
        "# Add to orders_inbox/handlers/credit.py\n"
        "    from ..outbox import publish\n"
        "    publish(session, message)\n"
    )
    text = section("testing.md", "Test a handler")
    test, command = blocks(text)
    terminal.follow(test)
    terminal.run(command.text, exit_code=1)
    assert "no such table: orders_outbox" in terminal.output

    import_line, call = re.search(r"add\s+`(from .*?)`, and call `(.*?)` before `handle`", text).groups()
    terminal.edit("tests/test_handler.py", "from orders_inbox import", f"{import_line}\nfrom orders_inbox import")
    terminal.edit("tests/test_handler.py", "handle(session", f"{call}\n        handle(session")
    terminal.follow(command)
    assert "1 passed" in terminal.output


@pytest.mark.tier("slow")
def test_the_applications_sessions_replace_the_variable(terminal):
    (setting,) = re.findall("`(app: .*?)`", section("runtime.md", "1. Change the spec"))
    terminal.write(snippets("runtime.md", "yaml")[0])
    terminal.run("inboxgen new orders.yaml\nalembic upgrade head")
    url = terminal.environment.pop("DATABASE_URL")
    (terminal.directory / ".env").write_text(f"DATABASE_URL={url}\n")
    terminal.run("python -m orders_inbox stats", exit_code=2)

    terminal.write(
        "# shop/db.py\n"
        "from pathlib import Path\n"
        "from sqlalchemy import create_engine, orm\n"
        "SessionLocal = orm.sessionmaker(create_engine(Path('.env').read_text().strip().partition('=')[2]))\n"
    )
    terminal.write(f"# Add to orders.yaml\n{setting}\n")
    terminal.run("inboxgen new orders.yaml")
    terminal.run("python -m orders_inbox stats")
    assert "credit" in terminal.output


@pytest.mark.tier("slow")
def test_migration_guide(terminal):
    markers = query(terminal, "SELECT message_id, 'shop', consumer FROM inbox ORDER BY id")
    spec = terminal.directory / "orders.yaml"
    changes, rename = split_at("migrations.md", "Rename a consumer")
    for block in blocks(changes):
        if block.language == "python":
            terminal.write(REDELIVER.format(message_id=markers[0][0], build_key=block.text))
        elif block.text.startswith("key:"):
            spec.write_text(substitute(spec.read_text(), "key: {message_id: string(255)}\n", block.text))
        else:
            terminal.follow(block)
    terminal.run("python redeliver.py credit")
    assert terminal.output == "Outcome.DUPLICATE\n"

    renamed = substitute(blocks(rename)[0].text, "{stored_as", "{handles: OrderPaid, stored_as")
    spec.write_text(substitute(spec.read_text(), "consumers:\n  credit: {handles: OrderPaid}\n", renamed))
    route = terminal.directory / "route.py"
    route.write_text(substitute(route.read_text(), "consume_credit", "consume_billing"))
    terminal.run("mv orders_inbox/handlers/credit.py orders_inbox/handlers/billing.py")
    terminal.run("inboxgen new orders.yaml")
    terminal.run("python redeliver.py billing")
    assert terminal.output == "Outcome.DUPLICATE\n"
    assert query(terminal, "SELECT message_id, source, consumer FROM inbox ORDER BY id") == markers


@pytest.mark.tier("slow")
def test_alembic_commands_of_the_migration_guide(terminal):
    if not shutil.which("sqlite3"):
        pytest.skip("sqlite3 is not installed")
    (_, configure), (_, print_sql) = blocks(
        section("migrations.md", "Alembic setup") + section("migrations.md", "SQL scripts")
    )
    terminal.run(configure)
    (first_revision,) = terminal.directory.glob("migrations/versions/*_create_inbox.py")
    terminal.run(substitute(print_sql, "CURRENT_REVISION", first_revision.name.partition("_")[0]))
    markers = query(terminal, "SELECT message_id, event_type FROM inbox ORDER BY id")
    terminal.run("alembic downgrade -1")
    terminal.run("sqlite3 shop.db < upgrade.sql")
    assert query(terminal, "SELECT message_id, event_type FROM inbox ORDER BY id") == markers


@pytest.mark.tier("slow")
def test_retention_page(terminal):
    follow(terminal, section("operations.md", "Delete old markers"))
    expired, recent, unprocessed, *others = query(terminal, "SELECT id FROM inbox ORDER BY id")
    with closing(sqlite3.connect(terminal.directory / "shop.db")) as connection, connection:
        connection.execute("UPDATE inbox SET received_at = datetime('now', '-40 days')")
        connection.execute("UPDATE inbox SET processed_at = datetime('now', '-31 days') WHERE id = ?", expired)
        connection.execute("UPDATE inbox SET processed_at = datetime('now', '-29 days') WHERE id = ?", recent)
        connection.execute("UPDATE inbox SET processed_at = NULL WHERE id = ?", unprocessed)
    terminal.run("python cleanup.py")
    assert terminal.output == "1 markers deleted\n"
    assert query(terminal, "SELECT id FROM inbox ORDER BY id") == [recent, unprocessed, *others]
    assert re.search("GRANT .*DELETE", (terminal.directory / "golden/orders/postgresql/schema.sql").read_text())


def test_the_classifier_gives_each_verdict_and_a_retry_commits(terminal):
    follow(terminal, section("api.md", "Catch a duplicate"))
    terminal.write(VERDICTS)
    terminal.run("python verdicts.py")
    assert re.findall(r"Verdict\.(\w+)", terminal.output) == ["DUPLICATE", "CONFLICT", "TRANSIENT"]
    assert terminal.output.endswith("retry: committed\n")
    # The quickstart credited 10. The other writer and the retry each add 1.
    assert query(terminal, "SELECT balance FROM account WHERE id = 7") == [(12,)]
    assert query(terminal, "SELECT account FROM payment") == [(7,)]


def test_the_database_guide_grants_what_the_schema_lists(terminal):
    schema = (terminal.directory / "golden/orders/postgresql/schema.sql").read_text()
    assert re.findall("GRANT .*;", read_page("databases.md")) == re.findall("GRANT .*;", schema) != []


def follow(terminal, markdown):
    for block in blocks(markdown):
        terminal.follow(block)


def substitute(page, documented, actual):
    assert documented in page
    return page.replace(documented, actual)


def follow_until(terminal, steps, command):
    """Follow the steps before the block that contains `command`, and return that block's text."""
    for block in steps:
        if command in block.text:
            return block.text
        terminal.follow(block)
    raise AssertionError(f"no remaining step contains {command!r}")


def query(terminal, statement):
    with closing(sqlite3.connect(terminal.directory / "shop.db")) as connection:
        return connection.execute(statement).fetchall()
