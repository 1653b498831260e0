"""The commands that the R6xx errors print, and the snippets on their explain pages, resolve them."""

import re
from pathlib import Path

import pytest
from sqlalchemy import URL

from inboxgen.changes.rejections import CODES
from inboxgen.diagnostics.explain import explain
from inboxgen.model import Dialect
from inboxgen.schema import create_statements
from tests.support.printed import QUOTE, printed_command
from tests.support.repositories import Repository, count, execute, fill


def snippets(code):
    return re.findall(r"```\w+\n(.*?)```", explain(code), re.DOTALL)


RENAMED, IN_PYTHON, BOTH_KEYS, DELETED, KAFKA = snippets("R610")
SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit, email]\n"


@pytest.fixture
def repository(tmp_path: Path) -> Repository:
    """Generate a repository with the default key."""
    made = Repository(tmp_path / "my shop")
    made.root.mkdir()
    assert made.new(SPEC, "--init-alembic").code == 0
    return made


def upgrade(repository: Repository, url: URL) -> None:
    completed = repository.alembic(url, "upgrade head", "check")
    assert completed.status == 0, completed.stderr


def test_switching_from_message_ids_to_kafka_offsets(repository: Repository, sqlite_url: URL) -> None:
    upgrade(repository, sqlite_url)
    fill(sqlite_url, repository.inbox(), 10)
    rejected = repository.new(SPEC + KAFKA)
    assert rejected.code == 3 and "R610" in rejected.output
    assert "keep message_id and add the new columns" in rejected.output and "was: message_id" not in rejected.output
    assert repository.new(SPEC + BOTH_KEYS).code == 0
    upgrade(repository, sqlite_url)
    execute(sqlite_url, DELETED)
    assert count(sqlite_url, "inbox") == 0
    assert repository.inboxgen("new", "orders.yaml", "--settled").code == 0
    upgrade(repository, sqlite_url)
    for arguments in ((), ("--settled",)):
        made = repository.new(SPEC + KAFKA, *arguments)
        assert made.code == 0, made.output
        upgrade(repository, sqlite_url)
    assert [column.field for column in repository.inbox().key] == ["epoch", "topic", "partition", "offset"]


@pytest.mark.parametrize("snippet", [RENAMED, IN_PYTHON], ids=["renamed", "in Python"])
def test_renaming_a_key_column(snippet: str, repository: Repository, sqlite_url: URL) -> None:
    rejected = repository.new(SPEC + "key: {event_id: uuid}\n")
    assert rejected.code == 3 and "`event_id: {type: ..., was: message_id}`" in rejected.output
    made = repository.new(SPEC + snippet)
    assert made.code == 0, made.output
    upgrade(repository, sqlite_url)


TENANT_KEY = "key: {message_id: uuid, tenant: {type: string(40), backfill: main}}\n"
NAMED_KEY = "names: {dedup_key: uq_inbox}\n"
NO_CONSUMERS = SPEC.partition("consumers")[0]
SHIPMENTS = NO_CONSUMERS + "messages: {Shipment: {order_id: int, parcel_id: int, version: int}}\n"
SEARCH = "consumers: {search: {handles: Shipment, ignore_older: {entity: order_id, version: version, carries: state}}}"

# The first spec, the rejected spec, and the spec that the page's YAML completes.
YAML_FIXES = {
    "R603": (SPEC, SPEC.replace("email", "notify"), NO_CONSUMERS),
    "R605": (SPEC, SPEC + "table: markers\n", SPEC),
    "R606": (SPEC, SPEC + "key: {message_id: uuid, tenant: string(40)}\n", SPEC),
    "R607": (SPEC + NAMED_KEY, SPEC + NAMED_KEY + TENANT_KEY, SPEC + TENANT_KEY),
    "R620": (SHIPMENTS + SEARCH, SHIPMENTS + SEARCH.replace("order_id", "parcel_id"), SHIPMENTS),
}

# Specs that are rejected while TENANT_KEY is unsettled.
COMMAND_FIXES = {
    "R602": SPEC + TENANT_KEY.replace("40", "80"),
    "R617": SPEC + TENANT_KEY.replace("main", "other"),
}


def test_every_page_with_snippets_is_tested():
    assert {code for code in CODES if snippets(code)} == {*YAML_FIXES, *COMMAND_FIXES, "R610", "R616"}


@pytest.mark.parametrize("code", YAML_FIXES)
def test_yaml_resolves_the_error(code, tmp_path):
    first, rejected, base = YAML_FIXES[code]
    (snippet,) = snippets(code)
    repository = Repository(tmp_path)
    assert repository.new(first, "--init-alembic").code == 0
    assert code in repository.new(rejected).output
    if code == "R603":
        handlers = tmp_path / "orders_inbox/handlers"
        (handlers / "email.py").rename(handlers / "notify.py")
    result = repository.new(base + snippet)
    assert result.code == 0, result.output


@pytest.mark.parametrize(("code", "command"), [(code, command) for code in COMMAND_FIXES for command in snippets(code)])
def test_command_resolves_the_error(code, command, repository):
    assert repository.new(SPEC + TENANT_KEY).code == 0
    rejected = repository.new_from_parent(COMMAND_FIXES[code])
    assert code in rejected.output
    option = command.split()[-1]
    assert printed_command(rejected.output, "inboxgen new", option) == command.strip().replace(
        "orders.yaml", f"{QUOTE}my shop/orders.yaml{QUOTE}"
    )
    if option == "--settled":
        assert "fix: undo this edit" in rejected.output
        repository.follow(rejected, SPEC + TENANT_KEY, option)
    else:
        repository.follow(rejected, COMMAND_FIXES[code], option)
    assert repository.new(COMMAND_FIXES[code]).code == 0


def test_backfill_can_change_after_settling(repository):
    assert repository.new(SPEC + TENANT_KEY).code == 0
    rejected = repository.new_from_parent(COMMAND_FIXES["R617"])
    assert "R617" in rejected.output
    repository.follow(rejected, SPEC + TENANT_KEY, "--settled")
    assert repository.new(COMMAND_FIXES["R617"]).code == 0


def test_replacing_a_consumer_takes_two_runs(repository):
    replaced = SPEC.replace("email", "notify")
    rejected = repository.new_from_parent(replaced)
    assert "R603" in rejected.output
    repository.follow(rejected, SPEC.replace(", email", ""))
    assert repository.new(replaced).code == 0


def test_amending_the_first_revision_makes_several_changes_at_once(repository):
    changed = SPEC + TENANT_KEY + "dead_letters: {max_failures: 5}\n"
    rejected = repository.new_from_parent(changed)
    assert "R601" in rejected.output
    repository.follow(rejected, changed, "--amend")
    assert repository.inboxgen("check").code == 0


def test_adopting_a_table(tmp_path, sqlite_url):
    (snippet,) = snippets("R616")
    repository = Repository(tmp_path)
    assert "R616" in repository.new(SPEC + "table: {name: inbox, was: messages}\n", "--init-alembic").output
    assert repository.new(SPEC + snippet, "--init-alembic").code == 0
    execute(sqlite_url, create_statements(repository.inbox(), Dialect.SQLITE)[0])
    fill(sqlite_url, repository.inbox(), 10)
    upgrade(repository, sqlite_url)
    assert count(sqlite_url, "messages") == 10
