"""A first `new` leaves the steps that can wait to `inboxgen checklist`. A later run has one list."""

import re

import pytest

from tests.support.alembic_projects import write
from tests.support.printed import run_command
from tests.support.releases import Tree

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nretention: 30d\n"
CALLER = f"{SPEC}transaction: caller\nruntime: none\n"
WORKER = f"""{SPEC}\
runtime: library
broker: {{kind: rabbitmq, client: pika}}
messages: {{Receipt: {{account: int}}}}
outbox: {{broker: own, publishes: {{Receipt: {{to: mail}}}}}}
"""
SEED = "seed: {table: handled, page_by: id, key: {message_id: id}, consumer: handler, processed: done = 1}\n"
PROJECT = {"pyproject.toml": '[project]\nname = "shop"\ndependencies = ["sqlalchemy"]\n[tool.black]\n'}

MIGRATE = "alembic upgrade head"
ENV = "or autogenerate drops the inbox"
RECIPE = "wrap your code for each message"
HANDLER = "fill in orders_inbox/handlers/credit.py"
REDELIVER = "make it redeliver"
EXCLUDE = "exclude the generated code"
ISOLATION = 'isolation_level="READ COMMITTED"'
PURGE = "schedule "
ALERT = "alert when `python -m orders_inbox dead-letters check` fails"
SENDS = "docs/side-effects.md"
TEST = "run pytest"
ROUTE_TEST = "assert_applied_once"
LINT = "inboxgen lint"


@pytest.fixture
def tree(tmp_path):
    write(tmp_path, PROJECT)
    run_command("alembic init migrations", cwd=tmp_path)
    return Tree(tmp_path)


def assert_lists(output, expected):
    """Assert that `output` has exactly these headings and steps. A step is given by a phrase."""
    lists = dict(re.findall(r"(?m)^(Next|Before production):\n((?:  .*\n)*)", output))
    assert list(lists) == list(expected), output
    for heading, phrases in expected.items():
        steps = re.findall(r"(?m)^  (\d+)\. (.*)", lists[heading])
        assert len(steps) == len(phrases), output
        for position, ((number, text), phrase) in enumerate(zip(steps, phrases, strict=True), 1):
            assert (int(number), phrase in text) == (position, True), output


@pytest.mark.parametrize(
    ("spec", "now", "before_production"),
    [
        (CALLER, [ENV, MIGRATE, RECIPE, REDELIVER, EXCLUDE], [PURGE, SENDS, TEST, ROUTE_TEST, LINT]),
        (
            f"{SPEC}runtime: none\n",
            [ENV, MIGRATE, HANDLER, "call consume_credit", REDELIVER, EXCLUDE],
            [PURGE, SENDS, TEST, ROUTE_TEST, LINT],
        ),
        (
            f"{SPEC}{SEED}transaction: caller\n",
            [ENV, MIGRATE, "seed(sessions)", RECIPE, REDELIVER, EXCLUDE],
            [PURGE, SENDS, TEST, ROUTE_TEST, LINT],
        ),
        (
            WORKER,
            ["add pika", "install the runtime", ENV, MIGRATE, HANDLER, "run CONSUMER", "sender.py", "relay", EXCLUDE],
            [PURGE, TEST, LINT],
        ),
    ],
    ids=["caller", "managed", "seed", "worker with an outbox"],
)
def test_a_first_run_leaves_the_later_steps_to_the_checklist(tree, spec, now, before_production):
    assert_lists(tree.generate(spec=spec), {"Next": now})
    assert_lists(tree.checklist(), {"Before production": before_production})


def test_amending_the_dialects_still_precedes_the_migration(tree):
    write(tree.root, {"db.py": "from models import Base\nBase.metadata.create_all(engine)\n"})
    output = tree.generate("--configure", spec=CALLER.replace("sqlite", "postgresql"))
    now = ["--amend", MIGRATE, "before create_all()", RECIPE, REDELIVER]
    assert_lists(output, {"Next": now})


@pytest.mark.parametrize(("options", "migration"), [([], []), (["--amend"], ["Migrate first"])], ids=["edit", "amend"])
def test_a_later_run_has_one_list_with_every_step(tree, options, migration):
    spec = f"{SPEC}runtime: copy\n"
    tree.generate("--configure", spec=spec.replace("retention: 30d\n", ""))
    output = tree.generate(*options, spec=spec.replace("[credit]", "[credit, email]"))
    steps = [*migration, "fill in orders_inbox/handlers/email.py", "call consume_email", PURGE, TEST, LINT]
    assert_lists(output, {"Next": steps})


@pytest.mark.parametrize("dialect", ["mysql", "mariadb"])
def test_the_checklist_advises_read_committed_on_mysql(tree, dialect):
    assert ISOLATION not in tree.generate(spec=CALLER.replace("sqlite", f"sqlite, {dialect}"))
    assert_lists(tree.checklist(), {"Before production": [ISOLATION, PURGE, SENDS, TEST, ROUTE_TEST, LINT]})


def test_only_the_run_that_adds_mysql_advises_read_committed(tree):
    tree.generate(spec=CALLER)
    spec = CALLER.replace("sqlite", "sqlite, mysql")
    assert ISOLATION in tree.generate("--amend", spec=spec)
    assert ISOLATION not in tree.generate(spec=spec.replace("[credit]", "[credit, email]"))


@pytest.mark.parametrize(
    ("settings", "needs_function"),
    [
        ("", False),
        ("broker: {kind: webhook, client: fastapi}\nproducer: {key: {message_id: body.id}}\n", False),
        ("broker: {kind: sqs, client: lambda}\nkey: {event_id: uuid}\n", True),
    ],
    ids=["own loop", "webhook", "lambda"],
)
def test_the_checklist_asks_for_an_alert_on_dead_letters(tree, settings, needs_function):
    assert ALERT not in tree.generate(spec=f"{SPEC}{settings}dead_letters: {{max_failures: 5}}\n")
    checklist = tree.checklist()
    assert (ALERT in checklist, "docs/other-brokers.md#run-commands" in checklist) == (True, needs_function)


def test_only_the_run_that_adds_dead_letters_asks_for_their_alert(tree):
    spec = f"{SPEC}broker: {{kind: rabbitmq, client: pika}}\n"
    tree.generate(spec=spec)
    assert ALERT in tree.generate(spec=f"{spec}dead_letters: true\n")
    assert ALERT not in tree.generate(spec=f"{spec}dead_letters: {{max_failures: 3}}\n")
