"""The generated test runs an external handler for real, so `new` and the test's own failure warn of that."""

import pytest

from inboxgen.spec import load
from tests.product.examples.concurrency_test_runner import migrate, run_concurrency_test
from tests.product.steps.steps import read_steps
from tests.support.repositories import Repository

SPEC = "inbox: orders\ndialects: [sqlite]\nbroker: {kind: none}\nconsumers:\n  credit: {}\n"
SHIP = "  ship: {effect: external, lease: 1m}\n"
WARNING = "real outside call"
HANDLER = """
from pathlib import Path

def call_service():
    Path("called").touch()

def handle(message, claim):
    call_service()
"""
FIXTURE = """
import pytest

@pytest.fixture
def ship_message(monkeypatch):
    {patch}
    return {{}}
"""
PATCH = 'monkeypatch.setattr("orders_inbox.handlers.ship.call_service", lambda: None)'


def new(root, spec):
    (root / "orders.yaml").write_text(spec)
    options = [] if (root / "orders.lock").exists() else ["--init-alembic"]
    answer = Repository(root).inboxgen("new", "orders.yaml", *options)
    assert answer.code == 0, answer.output
    return answer.output + (Repository(root).checklist() if options else "")


def test_an_inbox_without_an_external_effect_gets_no_warning(tmp_path):
    assert WARNING not in new(tmp_path, SPEC)
    assert "outside" not in (tmp_path / "tests/test_orders_inbox.py").read_text()


def test_new_names_only_the_fixtures_of_new_external_handlers(tmp_path):
    (line,) = (line for line in new(tmp_path, SPEC + SHIP).splitlines() if WARNING in line)
    assert line.endswith("so patch its client in ship_message")
    assert read_steps(line) == []
    output = new(tmp_path, SPEC + SHIP + "  audit: {}\n")
    assert "audit_message" in output
    assert WARNING not in output


def test_the_missing_fixture_of_an_external_handler_has_the_warning(tmp_path, sqlite_url):
    new(tmp_path, SPEC + SHIP)
    migrate(tmp_path, sqlite_url)
    done = run_concurrency_test(load(tmp_path / "orders.yaml"), tmp_path, sqlite_url, only="message_once")
    failures = [line for line in done.stdout.splitlines() if line.startswith("Add a fixture")]
    assert {line.split()[3]: WARNING in line for line in failures} == {"credit_message": False, "ship_message": True}


@pytest.mark.parametrize("patch", ["", PATCH], ids=["unpatched", "patched"])
def test_only_a_patch_in_the_fixture_prevents_the_call(patch, tmp_path, sqlite_url):
    new(tmp_path, SPEC + SHIP)
    migrate(tmp_path, sqlite_url)
    (tmp_path / "orders_inbox/handlers/ship.py").write_text(HANDLER)
    (tmp_path / "conftest.py").write_text(FIXTURE.format(patch=patch))
    done = run_concurrency_test(load(tmp_path / "orders.yaml"), tmp_path, sqlite_url, only="message_once and ship")
    assert done.returncode == 0, done.stdout
    assert (tmp_path / "called").exists() == (not patch)
