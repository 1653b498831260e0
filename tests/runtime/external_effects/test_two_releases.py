"""Making a consumer external needs an intermediate release. Without it, a message can be lost."""

import importlib
import shutil
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from types import ModuleType

import pytest
from sqlalchemy.orm import sessionmaker

from tests.runtime.external_effects.harness import ExternalInbox
from tests.runtime.external_effects.open_claims import failing
from tests.support.generated import packages_folder
from tests.support.repositories import Repository

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
consumers:
  credit: {}
  slow: {}
broker: {kind: none}
migrations: none
"""
EXTERNAL = SPEC.replace("slow: {}", "slow: {effect: external, lease: 60s, on_unknown: retry}")
BOTH = EXTERNAL.replace("credit: {}", "credit: {effect: external, lease: 60s}")


def release(repository: Repository, spec: str, *arguments: str) -> ModuleType:
    """Generate the next release from the spec, and import its package under a unique name."""
    made = repository.new(spec, *arguments)
    assert made.code == 0, made.output
    name = f"release_{len(list(packages_folder().glob('release_*')))}"
    shutil.copytree(repository.root / "orders_inbox", packages_folder() / name)
    importlib.invalidate_caches()
    return importlib.import_module(name)


def outcome_of(package: ModuleType, inbox: ExternalInbox, message: str) -> str:
    """Deliver the message to a release's transactional consumer, and return the outcome."""

    def handle(session: object, message: str) -> None:
        inbox.ledger.call(message, "")

    handled = package.runtime.consume(sessionmaker(inbox.engine), "slow", inbox.key(message), message, handle)
    return str(handled.outcome.name)


def test_intermediate_release_reads_the_claim_state(inbox_on: Callable[..., ExternalInbox], tmp_path: Path) -> None:
    repository = Repository(tmp_path)
    first, between = release(repository, SPEC), release(repository, EXTERNAL)
    inbox = inbox_on(package=release(repository, EXTERNAL, "--settled"))
    inbox.outcome_of("slow", "a", failing(inbox, KeyboardInterrupt()))
    # The first release acknowledges the message although the work may not be done.
    assert outcome_of(first, inbox, "a") == "DUPLICATE"
    assert outcome_of(between, inbox, "a") == "IN_PROGRESS"
    inbox.age("a")
    assert outcome_of(between, inbox, "a") == "IN_PROGRESS"
    # This release has no external consumer yet, and the expired lease has no time left.
    with pytest.raises(between.Unfinished) as raised:
        between.consume_slow(sessionmaker(inbox.engine), inbox.key("a"), {})
    assert (raised.value.retry_after, between.classify(raised.value).name) == (timedelta(0), "TRANSIENT")
    assert inbox.outcome_of("slow", "a") == "PROCESSED"
    assert outcome_of(between, inbox, "a") == "DUPLICATE"
    assert (outcome_of(between, inbox, "b"), outcome_of(first, inbox, "c")) == ("PROCESSED", "PROCESSED")
    assert (inbox.outcome_of("slow", "b"), inbox.outcome_of("slow", "c")) == ("DUPLICATE", "DUPLICATE")


def test_lock_file_records_the_stage_of_each_consumer(tmp_path: Path) -> None:
    repository = Repository(tmp_path)

    def effects(spec: str, *arguments: str) -> list[str]:
        assert repository.new(spec, *arguments).code == 0
        assert repository.new(spec).output.startswith("orders.yaml: up to date")
        lines = (tmp_path / "orders.lock").read_text().splitlines()
        consumers = [line for line in lines if line.startswith("spec consumer.")]
        return [
            "staged" if "staged" in line else "external" if "external" in line else "transaction" for line in consumers
        ]

    assert effects(SPEC) == ["transaction", "transaction"]
    assert effects(EXTERNAL) == ["transaction", "staged"]
    assert effects(BOTH) == ["staged", "staged"]
    assert effects(BOTH, "--settled") == ["external", "external"]
    assert effects(EXTERNAL) == ["transaction", "external"]
    # Every instance now reads claim states, and a new consumer has no old instances.
    assert effects(BOTH) == ["external", "external"]
    assert effects(BOTH.replace("broker", "  new: {effect: external, lease: 60s}\nbroker")) == ["external"] * 3


def test_open_claims_prevent_dropping_their_columns(tmp_path: Path) -> None:
    repository = Repository(tmp_path)
    release(repository, EXTERNAL)
    back = release(repository, SPEC)
    assert "LEASES" in vars(back.runtime)
    release(repository, SPEC, "--settled")
    (script,) = tmp_path.glob("golden/orders/sqlite/*_drop_claims.sql")
    assert "WHERE \"state\" <> 'done'" in script.read_text()
