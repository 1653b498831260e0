"""An edit with several changes that are all "migrate first" generates consecutive revisions."""

import random
import sqlite3
from collections.abc import Collection, Iterator
from contextlib import closing
from dataclasses import replace
from itertools import combinations, pairwise
from pathlib import Path

import pytest
from sqlalchemy import Connection, Engine

from inboxgen.changes import split
from inboxgen.model import Dialect, Inbox, Migrations
from inboxgen.repository.lock.file import format_lock, parse_lock
from inboxgen.repository.plan import apply as writer
from inboxgen.repository.revisions.environment import find_environment
from inboxgen.schema import create_statements
from inboxgen.spec import load
from tests.conftest import missing
from tests.databases.migrations.chains import (
    migrate,
    postgresql_connection,
    postgresql_engine,
    run,
    schema,
    sqlite_connection,
)
from tests.support.repositories import SPEC, Repository
from tests.support.servers import NoServer
from tests.support.tree_copies import copy_generated

EDITS = ("widen", "swap", "dead_letters", "dialect", "partition")


def spec(*edits: str, width: int = 200, more: str = "") -> str:
    return (
        "inbox: orders\nruntime: copy\nconsumers: [credit]\n"
        f"dialects: [postgresql, sqlite{', mysql' if 'dialect' in edits else ''}]\n"
        f"key: {{message_id: string({width if 'widen' in edits else 100}){more}}}\n"
        f"uniqueness: {'alternate-key' if 'swap' in edits else 'unique-index'}\n"
        + ("dead_letters: {max_failures: 5}\n" if "dead_letters" in edits else "")
        + ("table: {partition: {by: message_id, count: 2}}\n" if "partition" in edits else "")
    )


FIRST = spec()
BOTH = spec("widen", "dead_letters")
TENANT = ", tenant: {type: bigint, backfill: '0'}"


@pytest.fixture(scope="module")
def postgresql() -> Iterator[Engine]:
    try:
        with postgresql_engine() as engine:
            yield engine
    except NoServer as error:
        missing(str(error))


def started(folder: Path, text: str = FIRST) -> Repository:
    copy_generated(folder, (text, "--init-alembic"))
    return Repository(folder)


def generate(repository: Repository, text: str, *arguments: str) -> str:
    answer = repository.new(text, *arguments)
    assert answer.code == 0, answer.output
    return answer.output


def scripts(repository: Repository, dialect: str = "postgresql") -> list[Path]:
    return sorted(path for path in repository.root.glob(f"golden/**/{dialect}/**/0*.sql") if ".down" not in path.name)


def slugs(repository: Repository, dialect: str = "postgresql") -> list[str]:
    return [path.stem.split("_", 2)[2] for path in scripts(repository, dialect)]


def inbox(folder: Path, edits: Collection[str]) -> Inbox:
    (folder / SPEC).write_text(spec(*edits))
    return load(folder / SPEC)


# The pairs cover how any two edits interact.
SUBSETS = [*combinations(EDITS, 2), EDITS]


@pytest.mark.parametrize("edits", SUBSETS, ids="+".join)
def test_combined_edit_gives_the_schema_of_the_separate_edits(
    edits: tuple[str, ...], postgresql: Engine, tmp_path: Path
) -> None:
    shuffled = random.Random("+".join(edits)).sample(edits, len(edits))
    shuffled.sort(key=lambda edit: edit == "partition")  # The partition column cannot be widened afterwards.
    separate = [inbox(tmp_path, shuffled[:count]) for count in range(len(edits) + 1)]
    combined = [separate[0], separate[-1]]

    def migrated(connection: Connection, dialect: Dialect, inboxes: list[Inbox]) -> dict[str, object]:
        run(connection, create_statements(inboxes[0], dialect))
        for old, new in pairwise(inboxes):
            for change in split(old, new):
                if change.expand and dialect in change.expand.up:
                    migrate(connection, dialect, change.expand)
        return schema(connection)

    assert len(split(*combined)) == len(edits)
    with sqlite_connection() as one, sqlite_connection() as other:
        assert migrated(one, Dialect.SQLITE, combined) == migrated(other, Dialect.SQLITE, separate)
    schemas = []
    for inboxes in (combined, separate):
        with postgresql_connection(postgresql) as connection:
            schemas.append(migrated(connection, Dialect.POSTGRESQL, inboxes))
    assert schemas[0] == schemas[1]


def test_revisions_are_consecutive(tmp_path: Path) -> None:
    repository = started(tmp_path)
    (tmp_path / SPEC).write_text(BOTH)
    assert repository.inboxgen("check", SPEC).code == 1
    difference = repository.inboxgen("diff", SPEC).output
    assert "widen_message_id" in difference and "add_dead_letters" in difference
    assert "Migrate first, then deploy the code" in generate(repository, BOTH)
    assert slugs(repository) == ["create_inbox", "widen_message_id", "add_dead_letters"]
    first, second, third = (path.name.split("_")[1] for path in scripts(repository))
    environment = find_environment(tmp_path, Migrations())
    assert environment
    parents = {revision.id: revision.parents for revision in environment.revisions.values()}
    assert parents == {first: (), second: (first,), third: (second,)}
    files = repository.files()
    generate(repository, BOTH)
    assert repository.files() == files
    assert repository.inboxgen("check", SPEC).code == 0


# Without Alembic, only the scripts are replaced, which the edits with the fewest and the most changes show.
@pytest.mark.parametrize(
    ("amended", "setting"),
    [
        pytest.param(spec(), "", id="no change"),
        pytest.param(spec("widen", width=150), "", id="one change"),
        pytest.param(BOTH, "", id="same changes"),
        pytest.param(spec(), "migrations: none\n", id="no change without Alembic"),
        pytest.param(spec("widen", "dead_letters", width=150), "migrations: none\n", id="two changes without Alembic"),
    ],
)
def test_amend_replaces_every_revision_of_the_edit(amended: str, setting: str, tmp_path: Path) -> None:
    repository, straight = (started(tmp_path / name, spec() + setting) for name in ("amended", "straight"))
    generate(repository, BOTH + setting)
    generate(repository, amended + setting, "--amend")
    generate(straight, amended + setting)
    expected = straight.files()
    if amended == spec():  # No revision is left of the edit, so another `--amend` must not replace the first.
        lock = parse_lock(expected["orders.lock"], "orders.lock")
        expected["orders.lock"] = format_lock(replace(lock, protected=lock.head))
    assert repository.files() == expected


def test_scripts_are_listed_in_order_and_run(tmp_path: Path) -> None:
    repository = started(tmp_path, spec() + "migrations: none\n")
    output = generate(repository, spec("swap", "widen", "dead_letters") + "migrations: none\n")
    assert output.count(", then golden/") == 2
    with closing(sqlite3.connect(":memory:")) as database:
        for path in scripts(repository, "sqlite"):
            database.executescript(path.read_text().replace(".bail on", ""))
        letters = repository.inbox().letters
        assert letters
        assert database.execute(f"SELECT COUNT(*) FROM {letters.name}").fetchone() == (0,)


def test_interrupted_run_is_completed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    repository, straight = (started(tmp_path / name) for name in ("interrupted", "straight"))
    write = writer._write_lock

    def write_only_pending(plan, lock) -> None:
        if lock.interrupted:
            write(plan, lock)

    with monkeypatch.context() as patch:
        patch.setattr(writer, "_write_lock", write_only_pending)
        generate(repository, BOTH)
    generate(repository, BOTH)
    generate(straight, BOTH)
    assert repository.files() == straight.files()


def test_pending_change_must_be_settled_first(tmp_path: Path) -> None:
    repository = started(tmp_path)
    generate(repository, spec(more=TENANT))
    assert "R602" in repository.new(spec("widen", "dead_letters", more=TENANT)).output


def test_readded_dialect_gets_the_other_changes(tmp_path: Path) -> None:
    repository = started(tmp_path, spec("dialect"))
    generate(repository, spec())
    generate(repository, spec("dialect", "widen"))
    assert slugs(repository, "mysql") == ["create_inbox", "widen_message_id"]


def test_partitions_are_merged_before_their_column_is_widened(tmp_path: Path) -> None:
    changes = split(inbox(tmp_path, ["partition"]), inbox(tmp_path, ["widen"]))
    assert [change.expand.slug for change in changes if change.expand] == ["merge_inbox", "widen_message_id"]


def test_other_combination_is_rejected_with_an_order_that_works(tmp_path: Path) -> None:
    repository = started(tmp_path)
    everything = spec("widen", "dead_letters", "partition", width=50)
    output = " ".join(repository.new(everything).output.split())
    assert "R601" in output and f"inboxgen new {SPEC} --amend" in output
    assert "options or extra columns; narrowing a key column; changing `partition`" in output
    for text in (spec("dead_letters"), spec("dead_letters", "widen", width=50), everything):
        generate(repository, text)
