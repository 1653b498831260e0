"""A first `new` lists the steps that can wait under a heading of their own. A later run has one list."""

import re

import pytest

from inboxgen.cli.steps.listing import ManualStep, Stage, format_steps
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
RECIPE = "wrap each message's work"
HANDLER = "fill in orders_inbox/handlers/credit.py"
REDELIVER = "make it redeliver"
EXCLUDE = "exclude the generated code"
PURGE = "schedule "
SENDS = "docs/sends.md"
TEST = "run pytest"
ROUTE_TEST = "assert_applied_once"
LINT = "inboxgen lint"


@pytest.fixture
def tree(tmp_path):
    write(tmp_path, PROJECT)
    run_command("alembic init migrations", cwd=tmp_path)
    return Tree(tmp_path)


def assert_lists(output, expected):
    """Assert that `output` has exactly these headings and steps, numbered throughout. A step is given by a phrase."""
    lists = dict(re.findall(r"(?m)^(Next|Before production):\n((?:  .*\n)*)", output))
    assert list(lists) == list(expected), output
    numbers = []
    for heading, phrases in expected.items():
        steps = re.findall(r"(?m)^  (\d+)\. (.*)", lists[heading])
        assert len(steps) == len(phrases), output
        for (number, text), phrase in zip(steps, phrases, strict=True):
            assert phrase in text, output
            numbers.append(int(number))
    assert numbers == list(range(1, len(numbers) + 1))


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
def test_a_first_run_has_two_lists(tree, spec, now, before_production):
    assert_lists(tree.generate(spec=spec), {"Next": now, "Before production": before_production})


def test_amending_the_dialects_still_precedes_the_migration(tree):
    write(tree.root, {"db.py": "from models import Base\nBase.metadata.create_all(engine)\n"})
    output = tree.generate("--configure", spec=CALLER.replace("sqlite", "postgresql"))
    now = ["--amend", MIGRATE, "before create_all()", RECIPE, REDELIVER]
    assert_lists(output, {"Next": now, "Before production": [PURGE, SENDS, TEST, ROUTE_TEST, LINT]})


@pytest.mark.parametrize(("options", "migration"), [([], []), (["--amend"], ["Migrate first"])], ids=["edit", "amend"])
def test_a_later_run_has_one_list_in_which_no_step_moves(tree, options, migration):
    spec = f"{SPEC}runtime: copy\n"
    tree.generate("--configure", spec=spec.replace("retention: 30d\n", ""))
    output = tree.generate(*options, spec=spec.replace("[credit]", "[credit, email]"))
    steps = [*migration, PURGE, "fill in orders_inbox/handlers/email.py", "call consume_email", TEST, LINT]
    assert_lists(output, {"Next": steps})


@pytest.mark.parametrize("stage", Stage)
def test_a_heading_without_steps_is_omitted(stage):
    assert format_steps([ManualStep("deploy", stage)], is_first_run=True) == f"{stage.value}:\n  1. deploy\n"
