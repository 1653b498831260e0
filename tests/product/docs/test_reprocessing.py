"""Run the examples of operations.md that look up a message, list the markers and process a message again."""

import re
import shlex
import sys
from datetime import UTC, datetime, timedelta
from typing import get_type_hints
from uuid import uuid4

import pytest
from sqlalchemy import NullPool, create_engine
from sqlalchemy.orm import Session

from tests.product.docs.classifier_recipe import SPECS
from tests.product.docs.terminal import Terminal
from tests.support.generated import generated
from tests.support.pages import blocks, section
from tests.support.printed import printed_command

pytestmark = pytest.mark.tier("slow")
LOOKUP = section("operations.md", "Look up a message")
CONTENTS = section("operations.md", "See what is in the table")
FIND_IN_SQL, SCRIPT, WHY, WHY_OUTPUT = (block.text for block in blocks(LOOKUP))
FIND = printed_command(LOOKUP, "python marker.py")
DELETE = printed_command(section("operations.md", "Process a message again"), "python marker.py")
DRIVERS = ["sqlite+pysqlite", "postgresql+psycopg", "mysql+pymysql", "mariadb+pymysql"]
STANDALONE = """\
inbox: orders
runtime: none
transaction: caller
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(255)}
consumers: {billing: {stored_as: credit}, email: {}}
"""


def in_utc(stored):
    time = datetime.fromisoformat(str(stored))
    return time if time.tzinfo else time.replace(tzinfo=UTC)


@pytest.mark.parametrize("engine_url", DRIVERS, indirect=True)
def test_the_queries_show_only_committed_messages(engine_url):
    package = generated(STANDALONE)
    engine = create_engine(engine_url, poolclass=NullPool)
    package.Marker.metadata.create_all(engine)
    newest, counts = blocks(CONTENTS)[0].text.split("\n\n")

    def query(statement):
        with engine.connect() as connection:
            return connection.exec_driver_sql(statement).all()

    for claim, message_id in [("billing", "a"), ("email", "a"), ("billing", "b"), ("billing", "a")]:
        with Session(engine) as session, session.begin():
            getattr(package, f"claim_{claim}")(session, package.MessageKey(message_id=message_id))
    with pytest.raises(KeyError), Session(engine) as session, session.begin():
        package.claim_billing(session, package.MessageKey(message_id="failed"))
        raise KeyError

    times = dict(query(FIND_IN_SQL.replace("MESSAGE_ID", "a")))
    assert sorted(times) == ["credit", "email"]
    assert abs(datetime.now(UTC) - in_utc(times["credit"])) < timedelta(minutes=5)
    assert query(FIND_IN_SQL.replace("MESSAGE_ID", "failed")) == []
    rows = query(newest)
    assert [row[:2] for row in rows] == [("b", "credit"), ("a", "email"), ("a", "credit")]
    assert sorted(query(counts)) == [
        ("credit", 2, times["credit"], rows[0].processed_at),
        ("email", 1, times["email"], times["email"]),
    ]


@pytest.mark.parametrize("spec", ["index", "ef-core"])
@pytest.mark.parametrize("engine_url", DRIVERS, indirect=True)
def test_deleting_a_marker_repeats_one_message_for_one_consumer(engine_url, spec, monkeypatch, capsys):
    package = generated(SPECS[spec].replace("[credit]", "{billing: {stored_as: credit}, email: {}}"))
    id_type = get_type_hints(package.MessageKey)["message_id"]
    script = SCRIPT.replace("=message_id)", "=id_type(message_id))")  # A reader converts the id to the key's type.
    engine = create_engine(engine_url, poolclass=NullPool)
    package.Marker.metadata.create_all(engine)
    monkeypatch.setitem(sys.modules, "orders_inbox", package)
    monkeypatch.setenv("DATABASE_URL", engine_url.render_as_string(hide_password=False))
    wanted, other = str(uuid4()), str(uuid4())

    def claims(message_id):
        key = package.MessageKey(message_id=id_type(message_id))
        with Session(engine) as session, session.begin():
            return package.claim_billing(session, key), package.claim_email(session, key)

    def run(command):
        monkeypatch.setattr("sys.argv", shlex.split(command.replace("MESSAGE_ID", wanted))[1:])
        variables = {"id_type": id_type}
        exec(script, variables)
        variables["connection"].engine.dispose()
        return capsys.readouterr().out.strip()

    assert claims(other) == (True, True)
    assert run(FIND) == "no marker"
    assert claims(wanted) == (True, True)
    assert datetime.fromisoformat(run(FIND))

    assert run(DELETE) == "1 deleted"

    assert run(FIND) == "no marker"
    assert claims(wanted) == (True, False)
    assert claims(other) == (False, False)


RUNTIME_SPEC = """\
# orders.yaml
inbox: orders
dialects: [sqlite]
key: {message_id: string(255)}
retention: 30d
messages: {Paid: {account: int, version: int}}
consumers:
  credit: {handles: Paid}
  card: {handles: Paid, effect: external, lease: 1m, on_unknown: retry}
  view: {handles: Paid, ignore_older: {entity: account, version: version, carries: state}}
broker: {kind: rabbitmq, lock_duration: 5m}
dead_letters: {max_failures: 1}
outbox: {publishes: {Paid: {to: credits}}, broker: own}
"""
HANDLERS = {
    "credit": "def handle(session, message):\n    from ..outbox import publish\n    print(publish(session, message))\n",
    "card": "def handle(message, claim):\n    print(claim.idempotency_key)\n",
    "view": "def handle(session, message):\n    print('called')\n",
}
DELIVER = """\
# deliver.py
import os
import sys

from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

import orders_inbox

sessions = sessionmaker(create_engine(os.environ["DATABASE_URL"]))
consume = getattr(orders_inbox, "consume_" + sys.argv[1])
key = orders_inbox.MessageKey(message_id="MESSAGE_ID")
print(consume(sessions, key, orders_inbox.Paid(account=7, version=1)).outcome.name)
"""


@pytest.fixture(scope="module")
def with_runtime(tmp_path_factory):
    """Provide a project with the runtime. Each test uses a consumer of its own."""
    terminal = Terminal(tmp_path_factory.mktemp("with_runtime"))
    terminal.write(RUNTIME_SPEC)
    terminal.run("export DATABASE_URL=sqlite:///shop.db\ninboxgen new orders.yaml --init-alembic\nalembic upgrade head")
    for consumer, code in HANDLERS.items():
        terminal.write(f"# orders_inbox/handlers/{consumer}.py\n{code}")
    terminal.write(DELIVER)
    terminal.write(SCRIPT)
    return terminal


def deliver(terminal, consumer):
    """Return what the handler printed, and then the outcome."""
    terminal.run(f"python deliver.py {consumer}")
    return terminal.output.split()


def deliver_again(terminal, consumer):
    assert deliver(terminal, consumer) == ["DUPLICATE"]
    terminal.run(DELETE.replace("credit", consumer))
    assert terminal.output == "1 deleted\n"
    return deliver(terminal, consumer)


def test_the_commands_report_a_message_whose_repetition_publishes_under_a_new_id(with_runtime):
    first_id, _ = deliver(with_runtime, "credit")

    with_runtime.run(f"{WHY.strip()} --consumer credit")
    assert re.sub(r"\d", "0", with_runtime.output) == re.sub(r"\d", "0", WHY_OUTPUT)
    with_runtime.run(printed_command(CONTENTS, "python -m", "stats"))
    assert re.search(r"credit +done +1 ", with_runtime.output), with_runtime.output
    with_runtime.run(printed_command(CONTENTS, "python -m", "unfinished"))
    assert "MESSAGE_ID" not in with_runtime.output

    second_id, outcome = deliver_again(with_runtime, "credit")
    assert outcome == "PROCESSED" and second_id != first_id


def test_a_repeated_external_effect_keeps_its_idempotency_key(with_runtime):
    key, _ = deliver(with_runtime, "card")
    assert deliver_again(with_runtime, "card") == [key, "PROCESSED"]


def test_ignore_older_skips_a_message_whose_marker_was_deleted(with_runtime):
    assert deliver(with_runtime, "view") == ["called", "PROCESSED"]
    assert deliver_again(with_runtime, "view") == ["OUTDATED"]
