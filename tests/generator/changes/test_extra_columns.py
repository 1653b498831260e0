"""Adding, widening, renaming and removing extra columns, while two releases share the database."""

import shutil

import pytest
from sqlalchemy import NullPool, create_engine, text

from inboxgen.model import Dialect
from inboxgen.verification.drift import find_drift
from tests.generator.changes import adopted_table
from tests.generator.changes.adoption_clients import run_in_client, sql_file
from tests.generator.changes.databases import except_on
from tests.generator.changes.replicas import Replicas, on_both_runtimes
from tests.generator.changes.upgrading import ROUND, up
from tests.support.repositories import Repository, execute
from tests.support.tree_copies import copy_generated

LONG = "Zürich 🚲 " * 7 + "end"
KIND = "kind: string(8)"
TENANT_KEY = "message_id: string(100), tenant: {type: string(40), backfill: main}"


def spec(extra, more="", *, runtime="copy", dialect="sqlite", key="message_id: string(100)"):
    head = (
        f"inbox: orders\nruntime: {runtime}\ndialects: [{dialect}]\nconsumers: [credit]\ngolden: false\ntests: false\n"
    )
    return f"{head}key: {{{key}}}\nextra_columns: {{{extra}}}\n{more}\n"


def generate(repository, spec, *arguments):
    made = repository.new(spec, *arguments)
    assert made.code == 0, made.output
    return made.output


def begin(folder, spec):
    repository = Repository(folder / "repository")
    copy_generated(repository.root, (spec, "--init-alembic"))
    return repository


def revisions(repository):
    return {path.stem.partition("_orders_")[2] for path in repository.root.glob("migrations/versions/*.py")}


def stored(url, column="kind", table="inbox"):
    with create_engine(url, poolclass=NullPool).connect() as connection:
        return dict(connection.execute(text(f"SELECT message_id, {column} FROM {table}")).all())


@on_both_runtimes(copy="sqlite mysql", none="postgresql")
def test_both_releases_work_while_a_column_is_added_widened_and_removed(tmp_path, url, runtime):
    def with_extra(extra):
        return spec(extra, runtime=runtime, dialect=url.get_backend_name())

    def release(name):
        return Replicas(shutil.copytree(repository.root, tmp_path / name), url)

    repository = begin(tmp_path, with_extra(""))
    first = release("first")
    assert "Migrate first" in generate(repository, with_extra(KIND))
    up(repository, url, "upgrade head", "check")
    added = release("added")
    assert first.deliver("message_id=a") == ["PROCESSED"]
    assert added.deliver("message_id=a,kind=late") == ["DUPLICATE"]

    has_lengths = url.get_backend_name() != "sqlite"
    assert ("Migrate first" in generate(repository, with_extra("kind: string(100)"))) is has_lengths
    up(repository, url, "upgrade head", "check")
    widened = release("widened")
    assert added.deliver(f"message_id=b,kind={LONG}") == ["PROCESSED"]
    assert widened.deliver(f"message_id=c,kind={LONG}") == ["PROCESSED"]
    assert stored(url) == {"a": None, "b": LONG[:8], "c": LONG}
    if has_lengths:
        up(repository, url, "downgrade -1", "upgrade head")
        assert stored(url)["c"] == LONG[:8]

    assert "--settled" in generate(repository, with_extra(""))
    up(repository, url, "upgrade head", "check")
    removed = release("removed")
    assert widened.deliver("message_id=d,kind=paid") == ["PROCESSED"]
    assert "including their data" in generate(repository, with_extra(""), "--settled")
    up(repository, url, *ROUND)
    assert removed.deliver("message_id=d", "message_id=e") == ["DUPLICATE", "PROCESSED"]
    widening = {"widen_kind"} if has_lengths else set()
    assert revisions(repository) == {"create_inbox", "add_kind", *widening, "drop_kind"}


@except_on("mariadb")
def test_values_survive_other_changes(tmp_path, url):
    dialect = url.get_backend_name()
    repository = begin(tmp_path, spec(KIND, dialect=dialect))
    up(repository, url, "upgrade head")
    assert Replicas(repository.root, url).deliver("message_id=a,kind=paid") == ["PROCESSED"]
    previous = Replicas(shutil.copytree(repository.root, tmp_path / "previous"), url)

    # The field and the table get new names, and the column keeps its own.
    names = "names: {topic: kind}\ntable: {name: markers, was: inbox}\n"
    generate(repository, spec("topic: string(8)", names, dialect=dialect))
    up(repository, url, "upgrade head", "check")
    expected = {"a": "paid"}
    if dialect != "sqlite":  # It has no view for the previous release.
        assert previous.deliver("message_id=b,kind=sent") == ["PROCESSED"]
        expected["b"] = "sent"
    generate(repository, spec("topic: string(8)", names, dialect=dialect), "--settled")

    renamed = spec("topic: string(8)", "table: markers", dialect=dialect)
    for arguments in ((), ("--settled",), ("--settled",)):
        generate(repository, renamed, *arguments)
    table = (
        "table: {name: markers, partition: {by: message_id, count: 2}}" if dialect == "postgresql" else "table: markers"
    )
    more = f"{table}\ndead_letters: {{max_failures: 3}}\nbroker: {{kind: none}}"
    generate(repository, spec("topic: string(9), source: string(9)", more, dialect=dialect))
    generate(repository, spec("topic: string(99), source: string(9)", more, dialect=dialect))
    generate(repository, spec("topic: string(99), source: string(9)", more, dialect=dialect, key=TENANT_KEY))
    up(repository, url, "upgrade head", "check")
    assert stored(url, "topic", "markers") == expected
    up(repository, url, f"downgrade -{len(list(repository.root.glob('migrations/versions/*.py'))) - 1}")
    assert stored(url) == expected


def test_renaming_only_the_field_needs_no_revision(tmp_path):
    repository = begin(tmp_path, spec(KIND, "naming: ef-core"))
    output = generate(repository, spec("topic: string(8)", "naming: ef-core\nnames: {topic: Kind}"))
    assert "--settled" not in output
    assert revisions(repository) == {"create_inbox"}


def test_many_names_give_a_short_file_name(tmp_path):
    repository = begin(tmp_path, spec("", dialect="postgresql"))
    for length in (10, 20):
        generate(
            repository,
            spec(", ".join(f"{letter * 40}: string({length})" for letter in "abcdefgh"), dialect="postgresql"),
        )
    assert revisions(repository) == {"create_inbox", "add_extra_columns", "widen_extra_columns"}


REJECTED = {
    "into the key": ("R629", spec("tenant: string(40)"), spec("", key=TENANT_KEY)),
    "another case": ("R629", spec(KIND), spec("topic: string(8)", "names: {topic: Kind}")),
    "swapped": (
        "R629",
        spec(f"{KIND}, topic: string(8)"),
        spec(f"{KIND}, topic: string(8)", "names: {kind: topic, topic: kind}"),
    ),
    "a removed column's field": ("R629", spec(f"{KIND}, topic: string(8)"), spec(KIND, "names: {kind: topic}")),
    "widened and removed": ("R601", spec(f"{KIND}, topic: string(8)"), spec("kind: string(9)")),
    "widened while a removal is pending": (
        "R602",
        spec(f"{KIND}, topic: string(8)"),
        spec(KIND),
        spec("kind: string(9)"),
    ),
    "added back while its removal is pending": ("R602", spec(KIND), spec(""), spec(KIND)),
    "field renamed while the column's rename is pending": (
        "R602",
        spec(KIND),
        spec(KIND, "names: {kind: topic}"),
        spec("topic: string(8)"),
    ),
}


@pytest.mark.parametrize("name", REJECTED)
def test_rejected_edit(tmp_path, name):
    code, first, *accepted, last = REJECTED[name]
    repository = begin(tmp_path, first)
    for edit in accepted:
        generate(repository, edit)
    rejected = repository.new(last)
    assert rejected.code == 3
    assert code in rejected.output


@pytest.fixture(scope="module")
def adopting(tmp_path_factory):
    extra = "extra_columns: {kind: string(100), source: string(40)}\n"
    return adopted_table.generate(tmp_path_factory.mktemp("adopting"), adopted_table.SPEC + extra)


def test_adoption_adds_the_missing_columns_and_keeps_a_matching_one(adopting, url):
    dialect = url.get_backend_name()
    has_column = dialect != "sqlite"  # There, an adoption rejects every further column.
    column = f", kind VARCHAR(100) {adopted_table.COLLATED[dialect]}"
    execute(url, adopted_table.create(dialect, more=column if has_column else ""))
    adopted_table.insert(url, ("m1", "credit"))
    if has_column:
        execute(url, "UPDATE processed_messages SET kind = 'paid'")
    up(adopting, url, "upgrade head", "check", "downgrade base", "upgrade head")
    with create_engine(url, poolclass=NullPool).connect() as connection:
        assert find_drift(connection, adopting.inbox(), Dialect(dialect), None) == []
    assert stored(url, table="processed_messages") == {"m1": "paid" if has_column else None}


@except_on("mariadb")
@pytest.mark.parametrize("definition", ["VARCHAR(99) {}", "VARCHAR(100) {} NOT NULL DEFAULT ''", "INTEGER"])
def test_another_definition_stops_the_adoption(adopting, url, definition):
    dialect = url.get_backend_name()
    execute(url, adopted_table.create(dialect, more=f", kind {definition.format(adopted_table.COLLATED[dialect])}"))
    reason = "would lose the column kind" if dialect == "sqlite" else "processed_messages.kind already exists"
    assert reason in run_in_client(url, sql_file(adopting, url))
    assert adopted_table.KEY not in adopted_table.unique_keys(url)
