"""An edit that leaves a change pending says so, and R602 tells how to revert it."""

import re
from dataclasses import replace
from functools import cache
from itertools import combinations, product

import pytest
from sqlalchemy import make_url

from inboxgen.diagnostics import RepositoryError
from inboxgen.model.upgrades import SCHEMA_UPGRADES
from inboxgen.repository.lock.file import Features, Lock
from inboxgen.spec import load, normal_form
from inboxgen.targets.revision import render_revision
from tests.generator.changes.case_steps import apply_case, begin_case, copy_applied_case
from tests.generator.changes.cases import CASES
from tests.support.printed import commit_all, printed_command, run_command, run_printed
from tests.support.repositories import Repository, execute, fill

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
    begin_case(repository, CASES[name])
    copy_applied_case(repository, CASES[name])
    return repository


@pytest.mark.parametrize("name", ["add_key_column", "remove_key_column", "rename_table", "rename_column"])
def test_the_advice_reverts_a_deployed_expand_migration(tmp_path, name):
    repository = changed(tmp_path, name)
    url = make_url(f"sqlite:///{tmp_path}/orders.db")
    assert repository.alembic(url, "upgrade head").status == 0

    answer = repository.new_from_parent(CASES[name].specs[0])

    assert answer.code == 3
    assert "R602" in answer.output
    run_printed(answer.output, "alembic", "downgrade", cwd=tmp_path.parent, env={"DATABASE_URL": str(url)})
    repository.follow(answer, CASES[name].specs[0], "--amend")
    assert repository.alembic(url, "check").status == 0
    assert len(list(tmp_path.glob("migrations/versions/*.py"))) == 1


def test_no_downgrade_is_advised_past_a_later_revision(tmp_path):
    repository = changed(tmp_path, "add_key_column")
    head = re.search(r"(?m)^head (\w+)", (tmp_path / "orders.lock").read_text())[1]
    (tmp_path / "migrations/versions/app.py").write_text(f"revision = 'app'\ndown_revision = '{head}'\n")

    output = repository.new(CASES["add_key_column"].specs[0]).output

    assert "R602" in output
    assert "downgrade" not in output


def test_a_removed_option_has_no_revision_to_revert(tmp_path):
    case = CASES["remove_options"]
    repository = Repository(tmp_path)
    begin_case(repository, case)
    commit_all(tmp_path)
    apply_case(repository, case)
    commit_all(tmp_path)

    answer = repository.new(case.specs[0])

    assert "R602" in answer.output
    revert = printed_command(answer.output, "git revert")
    run_command(f"git restore orders.yaml && {revert} --no-commit HEAD", cwd=tmp_path)
    assert repository.inboxgen("check").code == 0


def test_the_notes_resolve_the_claims_of_the_last_external_consumer_and_settle(tmp_path, sqlite_url):
    case = CASES["external_to_transaction"]
    repository = Repository(tmp_path)
    begin_case(repository, case)
    assert repository.alembic(sqlite_url, "upgrade head").status == 0
    fill(sqlite_url, repository.inbox(), 2)
    execute(sqlite_url, "UPDATE inbox SET state = 'parked' WHERE consumer = 'email'")

    answer = repository.new_from_parent(case.specs[1])

    variables = {"DATABASE_URL": str(sqlite_url)}
    listing = printed_command(answer.output, "python -m", "unfinished")
    # The command exits with 1 while a claim needs review.
    assert "parked" in run_command(f"! {listing}", cwd=tmp_path, env=variables)
    release = listing.replace("unfinished", printed_command(answer.output, "release"))
    run_command(f"{release} m0 --consumer email --done --reason checked", cwd=tmp_path, env=variables)
    assert "drop_claims" in repository.follow(answer, case.specs[1], "--settled")
    assert repository.alembic(sqlite_url, "upgrade head").status == 0
