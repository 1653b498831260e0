"""An edit that leaves a change pending says so, and R602 tells how to revert it."""

import re
from dataclasses import replace
from functools import cache
from itertools import combinations, product

import pytest
from sqlalchemy import make_url

from inboxgen.diagnostics import RepositoryError
from inboxgen.model.upgrades import SCHEMA_UPGRADES
from inboxgen.repository.lock import Features, Lock
from inboxgen.spec import load, normal_form
from inboxgen.targets.revision import render_revision
from tests.generator.changes.cases import CASES
from tests.generator.changes.repositories import Repository

TEMPLATE = """\
inbox: orders
dialects: [postgresql{dialect}]
table: {{{table_name}{schema}{partition}}}
names: {{{column_name}{key_name}}}
key: {{message_id: string(100), region: string({width}){key_column}}}
messages: {{Credit: {{account: int, version: int}}, Receipt: {{number: int}}}}
consumers:
  first: {{handles: Credit{fingerprint}}}
  second: {{handles: Credit{result}}}
  third: {{handles: Credit{ignore_older}}}
  fourth: {{handles: Credit{external}}}
broker: {{kind: rabbitmq, lock_duration: 5m}}
{dead_letters}
{uniqueness}
"""
# The text without and with each option that affects the schema.
OPTIONS = {
    "dialect": ("", ", mssql"),
    "table_name": ("name: inbox, was: markers", "name: markers, was: inbox"),
    "schema": (", schema: shop", ", schema: billing"),
    "partition": ("", ", partition: {by: message_id, count: 2}"),
    "column_name": ("received_at: received_at", "received_at: seen_at"),
    "key_name": ("", ", dedup_key: once"),
    "width": ("10", "20"),
    "key_column": ("", ", source: {type: ascii(9), backfill: shop}"),
    "fingerprint": ("", ", fingerprint: all"),
    "result": ("", ", result: Receipt"),
    "ignore_older": ("", ", ignore_older: {entity: account, version: version, carries: state}"),
    "external": ("", ", effect: external, lease: 1m, on_unknown: park"),
    "dead_letters": ("", "dead_letters: {max_failures: 3}"),
    "uniqueness": ("", "uniqueness: alternate-key"),
}


@pytest.fixture(scope="module")
def inbox_with(tmp_path_factory):
    path = tmp_path_factory.mktemp("pending") / "orders.yaml"

    @cache
    def build(*enabled):
        path.write_text(TEMPLATE.format(**{name: texts[name in enabled] for name, texts in OPTIONS.items()}))
        return load(path)

    return build


def run_new(old, new, unsettled=(), *, settled=False):
    lock = Lock(normal_form(old), head="head", unsettled=unsettled, features=Features(tuple(SCHEMA_UPGRADES)))
    return render_revision(new, lock, None, after="", settled=settled)


def test_every_pair_of_options_announces_exactly_what_is_pending(inbox_with):
    accepted = set()
    for pair, directions in product(combinations(OPTIONS, 2), product((False, True), repeat=2)):
        added = [name for name, is_added in zip(pair, directions, strict=True) if is_added]
        removed = [name for name in pair if name not in added]
        spec = inbox_with(*added)
        try:
            run = run_new(inbox_with(*removed), spec)
        except RepositoryError:
            continue
        accepted.update(pair)
        is_pending = True
        while is_pending:
            following = run_new(replace(run.inbox, leftover=None), spec, run.unsettled, settled=True)
            is_pending = bool(following.files) or following.inbox.consumers != run.inbox.consumers
            printed = " ".join((*run.notes, run.order.partition("\n\n")[0]))
            assert ("--settled" in printed) == is_pending, f"added {added}, removed {removed}"
            run = following
    assert accepted == set(OPTIONS)


def changed(folder, name):
    repository = Repository(folder)
    repository.begin(CASES[name])
    repository.change(CASES[name])
    return repository


@pytest.mark.parametrize("name", ["add_key_column", "remove_key_column", "rename_table", "rename_column"])
def test_the_advice_reverts_a_deployed_expand_migration(tmp_path, name):
    repository = changed(tmp_path, name)
    url = make_url(f"sqlite:///{tmp_path}/orders.db")
    assert repository.alembic(url, "upgrade head").status == 0

    answer = repository.new(CASES[name].specs[0])

    assert answer.code == 3
    advice = re.search(r"R602.*`alembic (downgrade \S+)`.*--amend", " ".join(answer.output.split()))
    assert advice, answer.output
    assert repository.alembic(url, advice[1]).status == 0
    assert repository.new(CASES[name].specs[0], "--amend").code == 0
    assert repository.alembic(url, "check").status == 0
    assert len(list(tmp_path.glob("migrations/versions/*.py"))) == 1


def test_no_downgrade_is_advised_past_a_later_revision(tmp_path):
    repository = changed(tmp_path, "add_key_column")
    head = re.search(r"(?m)^head (\w+)", (tmp_path / "orders.lock").read_text())[1]
    (tmp_path / "migrations/versions/app.py").write_text(f"revision = 'app'\ndown_revision = '{head}'\n")

    output = repository.new(CASES["add_key_column"].specs[0]).output

    assert "R602" in output
    assert "downgrade" not in output


def test_a_removed_option_has_no_revision_to_revert(inbox_with):
    before, after = inbox_with("fingerprint"), inbox_with()
    with pytest.raises(RepositoryError) as raised:
        run_new(after, before, run_new(before, after).unsettled)
    assert "git revert" in raised.value.diagnostics[0].fix
