"""The next steps that `new` prints: the deployment order, and the handlers left to write."""

import re
from pathlib import Path

import pytest

from tests.generator.changes.case_steps import begin_case, copy_applied_case, copy_settled_case
from tests.generator.changes.cases import CASES, Case
from tests.support.printed import QUOTE, run_printed
from tests.support.repositories import Answer, Repository

CHANGES = [case for case in CASES.values() if case.revision]


def next_steps(answer: Answer) -> str:
    """Return the next steps as one line."""
    return " ".join(answer.output.partition("Next:\n")[2].split())


def header(repository: Repository, answer: Answer) -> str:
    """Return the header of the new revision as one line."""
    (path,) = re.findall(r"create (migrations/versions/\S+\.py)\n", answer.output)
    return " ".join((repository.root / path).read_text().split('"""')[1].split())


@pytest.mark.parametrize("case", CHANGES, ids=lambda case: case.name)
def test_deployment_order_matches_the_revision_header(case: Case, tmp_path: Path) -> None:
    repository = Repository(tmp_path)
    begin_case(repository, case)
    answers = [copy_applied_case(repository, case)]
    answers += [copy_settled_case(repository, case, times) for times in range(1, case.settled + 1)]
    for answer in answers:
        if "migrations/versions" not in answer.output:  # SQLite has no old name to drop
            continue
        # The order is the first line of its step. Advice that is only printed can follow it.
        ((when, command),) = re.findall(r"(?m)^  \d+\. (.*)\n(?: {5}.*\n)*? {5}To migrate: (.*)", answer.output)
        assert command.startswith("alembic upgrade head")
        assert when.replace("new orders.yaml --settled", "new ... --settled") in header(repository, answer)
        assert re.match("Migrate first|Code first|Two releases|Migrate once |Wait until no ", when)


def test_narrower_key_is_deployed_code_first(tmp_path: Path) -> None:
    repository, case = Repository(tmp_path), CASES["narrow_key"]
    begin_case(repository, case)
    assert next_steps(copy_applied_case(repository, case)).startswith("1. Code first: ")


@pytest.mark.parametrize(("count", "named"), [(5, True), (6, False)])
def test_more_than_five_handlers_are_counted(count: int, named: bool, tmp_path: Path) -> None:
    names = [f"part{number}" for number in range(count)]
    spec = f"inbox: orders\ndialects: [sqlite]\nconsumers: [{', '.join(names)}]\n"
    next_ = next_steps(Repository(tmp_path).new(spec, "--init-alembic"))
    assert ("orders_inbox/handlers/part0.py" in next_, "consume_part0" in next_) == (named, named)
    assert ("fill in the 6 new handlers in orders_inbox/handlers" in next_) is not named


def test_a_changed_purge_script_has_to_be_reinstalled(tmp_path: Path) -> None:
    repository = Repository(tmp_path)
    spec = "inbox: orders\nruntime: copy\ndialects: [sqlite]\nconsumers: [credit]\n"
    assert "purge.sql" not in next_steps(repository.new(f"{spec}retention: 7d\n", "--init-alembic"))
    assert "reinstall it" in next_steps(repository.new(f"{spec}retention: 30d\n"))
    assert "remove its job" in next_steps(repository.new(spec))


def test_printed_upgrade_works_in_a_new_environment_and_with_two_heads(tmp_path, sqlite_url):
    repository = Repository(tmp_path)
    variables = {"DATABASE_URL": str(sqlite_url)}
    spec = tmp_path / "my service/orders.yaml"
    spec.parent.mkdir()
    spec.write_text("inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n")
    output = repository.inboxgen("new", "my service/orders.yaml", "--init-alembic").output
    assert "set DATABASE_URL" in output
    checklist = run_printed(output, "inboxgen checklist", cwd=tmp_path)
    assert f"run pytest {QUOTE}my service/tests/test_orders_inbox.py{QUOTE} " in checklist
    assert "orders: create inbox" in run_printed(output, "alembic", cwd=tmp_path, env=variables)

    (spec.parent / "migrations/versions/own.py").write_text("revision = 'own'\ndown_revision = None\n")
    spec.write_text(f"{spec.read_text()}uniqueness: alternate-key\n")
    output = repository.inboxgen("new", "my service/orders.yaml").output
    assert "Running upgrade" in run_printed(output, "alembic", cwd=tmp_path, env=variables)


TWO_CONSUMERS = "inbox: orders\nmigrations: none\ndialects: [sqlite]\nconsumers: [credit, notify]\n"


@pytest.mark.parametrize(("runtime", "prefix"), [("none", "claim"), ("copy", "deduplicate")])
def test_steps_show_the_call_of_one_consumer(runtime: str, prefix: str, tmp_path: Path) -> None:
    steps = next_steps(Repository(tmp_path).new(f"{TWO_CONSUMERS}transaction: caller\nruntime: {runtime}\n"))
    assert re.findall(rf"\b{prefix}_\w+", steps) == [f"{prefix}_credit"]
    assert f"Each consumer uses only its own {prefix}_... function" in steps


@pytest.mark.parametrize("transaction", ["caller", "managed"])
def test_steps_link_the_guide_to_consumer_loops(transaction: str, tmp_path: Path) -> None:
    steps = next_steps(Repository(tmp_path).new(f"{TWO_CONSUMERS}transaction: {transaction}\nruntime: none\n"))
    assert steps.count("docs/consuming.md") == 1
