"""The dead-letter table is not dropped while it holds the only copy of a message."""

from pathlib import Path

import pytest

from tests.generator.changes.case_steps import begin_case, copy_applied_case, copy_settled_case
from tests.generator.changes.cases import CASES
from tests.generator.changes.databases import url_of
from tests.generator.changes.upgrading import up
from tests.generator.shared_tree import SharedTree
from tests.support.repositories import Repository, count, execute

CASE = CASES["remove_options"]
LETTER = """
INSERT INTO orders_dead_letters (consumer, state, reason, attempts, first_at, last_at, identity, headers, body)
VALUES ('credit', '{state}', 'failed', 3, '2026-01-01', '2026-01-01', '{state}', '', '')
"""


@pytest.mark.parametrize("engine", ["sqlite", "postgresql", "mysql"])
def test_table_is_kept_while_it_holds_a_dead_letter(
    engine: str, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    url = url_of(request, engine)
    repository = Repository(tmp_path)
    begin_case(repository, CASE)
    up(repository, url, "upgrade head")
    execute(url, *(LETTER.format(state=state) for state in ("failing", "dead")))
    copy_applied_case(repository, CASE)
    copy_settled_case(repository, CASE)
    rejected = repository.alembic(url, "upgrade head")
    assert "Replay or drop them first" in rejected.error
    assert count(url, "orders_dead_letters") == 2
    assert count(url, "inbox", "fingerprint IS NULL") == 0  # nothing else was dropped either
    execute(url, "DELETE FROM orders_dead_letters WHERE state = 'dead'")
    up(repository, url, "upgrade head")


@pytest.mark.parametrize("command", ["upgrade head", "downgrade base"])
def test_a_webhook_s_table_is_kept_while_it_holds_any_stored_request(tmp_path: Path, sqlite_url, command: str) -> None:
    spec = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nbroker: {kind: webhook, client: fastapi}\n"
    spec += "retention: 30d\n"
    repository = SharedTree(tmp_path)
    repository.generate("--init-alembic", spec=spec + "dead_letters: {}\n")
    up(repository, sqlite_url, "upgrade head")
    execute(sqlite_url, *(LETTER.format(state=state) for state in ("failing", "shared")))
    repository.generate(spec=spec)
    repository.generate("--settled")

    assert "Replay or drop them first" in repository.alembic(sqlite_url, command).error

    execute(sqlite_url, "DELETE FROM orders_dead_letters WHERE state = 'failing'")
    up(repository, sqlite_url, command)


@pytest.mark.parametrize("command", ["upgrade head", "downgrade base"])
def test_a_waiting_request_also_keeps_the_table_if_the_webhook_is_removed(tmp_path: Path, sqlite_url, command) -> None:
    spec = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nretention: 30d\n"
    webhook = "broker: {kind: webhook, client: fastapi, worker: true}\ndead_letters: true\n"
    repository = SharedTree(tmp_path)
    repository.generate("--init-alembic", spec=spec + webhook)
    up(repository, sqlite_url, "upgrade head")
    execute(sqlite_url, LETTER.format(state="failing"))
    repository.generate(spec=spec)
    repository.generate("--settled")

    assert "holds unprocessed messages" in repository.alembic(sqlite_url, command).error
