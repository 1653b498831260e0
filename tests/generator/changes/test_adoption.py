"""Adoption of an existing table, which aborts if the table has duplicates or does not match the spec."""

from pathlib import Path

import pytest
from sqlalchemy import URL

from tests.generator.changes.adopted_table import (
    IDENTITY,
    INSTANT,
    KEY,
    ROWS,
    SPEC,
    create,
    generate,
    insert,
    refusal,
    rejected,
    run_adoption,
    unique_keys,
    with_mysql,
)
from tests.generator.changes.adoption_clients import run_in_client, sql_file
from tests.generator.changes.databases import except_on, url_of
from tests.generator.changes.upgrading import SILENT, up
from tests.generator.shared_tree import SharedTree
from tests.support.repositories import Repository, count, execute, value

OTHER_KEY = f"Index {KEY} is not the spec's key. Change `names.dedup_key`"


@pytest.fixture(scope="module")
def repository(tmp_path_factory: pytest.TempPathFactory) -> Repository:
    """Provide a repository that tests must not change."""
    return generate(tmp_path_factory.mktemp("adoption"))


def test_table_without_duplicates_is_adopted(repository: Repository, url: URL) -> None:
    engine = url.get_backend_name()
    execute(url, create(engine))
    insert(url, *ROWS)
    assert up(repository, url, "upgrade head", "check").count(SILENT) == 1
    assert KEY in unique_keys(url)
    assert count(url, "processed_messages") == len(ROWS)
    with pytest.raises(Exception, match=r"(?i)unique|duplicate"):
        insert(url, ("m1", "credit"))
    # A downgrade keeps the table, and also the key, which may predate the adoption.
    up(repository, url, "downgrade base", "upgrade head")
    assert (count(url, "processed_messages"), KEY in unique_keys(url)) == (len(ROWS), True)


def test_duplicates_abort_the_adoption_and_are_listed(repository: Repository, url: URL) -> None:
    execute(url, create(url.get_backend_name()))
    insert(url, *ROWS, ("m1", "credit"), ("m1", "credit"))
    output = rejected(repository, url)
    assert "keep the oldest. Found 3 for m1, credit." in output
    assert "m2" not in output
    assert KEY not in unique_keys(url)
    execute(url, "DELETE FROM processed_messages WHERE id > 4")
    up(repository, url, "upgrade head", "check")


def test_existing_key_is_kept(repository: Repository, url: URL) -> None:
    execute(
        url, create(url.get_backend_name()), f"CREATE UNIQUE INDEX {KEY} ON processed_messages (message_id, handler)"
    )
    up(repository, url, "upgrade head", "check")


@pytest.mark.parametrize("key", ["UNIQUE INDEX {key} ON {t} (message_id)", "INDEX {key} ON {t} (message_id, handler)"])
def test_different_key_with_the_same_name_is_rejected(repository: Repository, url: URL, key: str) -> None:
    execute(url, create(url.get_backend_name()), "CREATE " + key.format(key=KEY, t="processed_messages"))
    assert OTHER_KEY in refusal(repository, url)


@pytest.mark.parametrize(
    ("engine", "statement"),
    with_mysql(
        [
            ("sqlite", "CREATE UNIQUE INDEX {key} ON {t} (message_id COLLATE NOCASE, handler)"),
            ("sqlite", "CREATE UNIQUE INDEX {key} ON {t} (message_id, handler, lower(message_id))"),
            ("postgresql", "ALTER TABLE {t} ADD CONSTRAINT {key} UNIQUE (message_id, handler) DEFERRABLE"),
            ("postgresql", "CREATE UNIQUE INDEX {key} ON {t} (message_id, handler) WHERE id > 0"),
            ("postgresql", "CREATE UNIQUE INDEX {key} ON {t} (lower(message_id), handler)"),
            ("postgresql", "CREATE UNIQUE INDEX {key} ON {t} (message_id, handler, (id + 0))"),
            ("postgresql", "CREATE UNIQUE INDEX {key} ON {t} (message_id, handler) INCLUDE (id)"),
            ("postgresql", "ALTER TABLE {t} ADD CONSTRAINT {key} UNIQUE (message_id, handler)"),
            ("mariadb", "CREATE UNIQUE INDEX {key} ON {t} (message_id(10), handler)"),
        ]
    ),
)
def test_key_with_different_comparison_rules_is_rejected(
    repository: Repository, request: pytest.FixtureRequest, engine: str, statement: str
) -> None:
    url = url_of(request, engine)
    execute(url, create(engine), statement.format(key=KEY, t="processed_messages"))
    assert OTHER_KEY in refusal(repository, url)


@pytest.mark.parametrize(
    ("engine", "before"),
    with_mysql(
        [
            ("postgresql", ("CREATE TABLE", "CREATE UNLOGGED TABLE")),
            ("postgresql", ("done_at TIMESTAMP WITH TIME ZONE)", "done_at TIMESTAMPTZ) PARTITION BY LIST (id)")),
            ("postgresql", ("done_at TIMESTAMP WITH TIME ZONE)", "done_at TIMESTAMPTZ) INHERITS (parent)")),
            ("mariadb", ("done_at DATETIME(6))", "done_at DATETIME(6)) ENGINE=MyISAM")),
            ("sqlite", ("processed_messages", "Processed_Messages")),
        ]
    ),
)
def test_table_that_is_not_a_plain_table_is_rejected(
    repository: Repository, request: pytest.FixtureRequest, engine: str, before: tuple[str, str]
) -> None:
    url = url_of(request, engine)
    statement = create(engine).replace(*before)
    assert statement != create(engine)
    if engine == "postgresql":
        execute(url, "CREATE TABLE parent ()")
    execute(url, statement)
    assert "is not a plain table" in refusal(repository, url)


@pytest.mark.parametrize("index", ["UNIQUE INDEX", "INDEX"])
def test_index_name_in_use_on_another_table(repository: Repository, url: URL, index: str) -> None:
    """Index names are unique per schema on PostgreSQL and SQLite, and per table elsewhere."""
    made = create(url.get_backend_name())
    elsewhere = f"CREATE {index} {KEY} ON messages (message_id, handler)"
    execute(url, made, made.replace("processed_messages", "messages"), elsewhere)
    if url.get_backend_name() in ("mariadb", "mysql"):
        run_adoption(repository, url)
        assert KEY in unique_keys(url)
    else:
        assert OTHER_KEY in refusal(repository, url)


def test_view_is_rejected(repository: Repository, url: URL) -> None:
    made = create(url.get_backend_name()).replace("processed_messages", "messages")
    execute(url, made, "CREATE VIEW processed_messages AS SELECT * FROM messages")
    assert "is not a plain table" in refusal(repository, url)


def test_sqlite_index_names_are_compared_case_insensitively(repository: Repository, sqlite_url: URL) -> None:
    made = create("sqlite")
    elsewhere = f"CREATE UNIQUE INDEX {KEY.upper()} ON messages (message_id, handler)"
    execute(sqlite_url, made, made.replace("processed_messages", "messages"), elsewhere)
    assert OTHER_KEY.replace(KEY, KEY.upper()) in refusal(repository, sqlite_url)


UNLIKE = {
    "sqlite": ("TEXT NOT NULL", "VARCHAR(100)", "VARCHAR(100) NOT NULL COLLATE NOCASE"),
    "postgresql": ("TEXT NOT NULL", "VARCHAR(100)", "VARCHAR(50) NOT NULL", 'VARCHAR(100) COLLATE "no_case" NOT NULL'),
    "mariadb": (
        "VARCHAR(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL",
        "VARCHAR(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL",
        "VARCHAR(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin",
        "VARCHAR(50) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL",
    ),
}
UNLIKE["mysql"] = tuple(key.replace("nopad_bin", "0900_bin") for key in UNLIKE["mariadb"])
NO_CASE = "CREATE COLLATION no_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false)"


@pytest.mark.parametrize(("engine", "key"), [(engine, key) for engine, keys in UNLIKE.items() for key in keys])
def test_key_column_that_merges_distinct_ids_is_rejected(
    repository: Repository, request: pytest.FixtureRequest, engine: str, key: str
) -> None:
    url = url_of(request, engine)
    execute(url, *([NO_CASE] if "no_case" in key else []), create(engine, key=key))
    output = refusal(repository, url)
    assert ("processed_messages ignores case" if "NOCASE" in key else "Column message_id is ") in output
    assert KEY not in unique_keys(url)


def test_extra_column_is_rejected_on_sqlite(repository: Repository, sqlite_url: URL) -> None:
    execute(sqlite_url, create("sqlite", more=", tenant VARCHAR(10)"))
    assert "rebuild would lose the column tenant. Move or drop it." in refusal(repository, sqlite_url)


@pytest.mark.parametrize("engine", ["postgresql", "mariadb", "mysql"])
def test_extra_column_is_accepted_on_servers(
    repository: Repository, request: pytest.FixtureRequest, engine: str
) -> None:
    url = url_of(request, engine)
    execute(url, create(engine, more=", tenant VARCHAR(10)"))
    run_adoption(repository, url)


@pytest.mark.parametrize("engine", ["postgresql", "mariadb", "mysql"])
def test_key_can_be_added_as_a_constraint(tmp_path: Path, request: pytest.FixtureRequest, engine: str) -> None:
    url = url_of(request, engine)
    repository = generate(tmp_path, SPEC.replace("sqlite, ", "") + "uniqueness: alternate-key\n")
    execute(url, create(engine))
    insert(url, *ROWS)
    up(repository, url, "upgrade head", "check", "downgrade base", "upgrade head", "check")


def test_renaming_the_table_during_adoption_is_rejected(tmp_path: Path) -> None:
    answer = Repository(tmp_path).new(SPEC.replace("name: processed_messages", "name: inbox"), "--init-alembic")
    assert (answer.code, "R616" in answer.output) == (3, True)
    assert "was: processed_messages}`" in answer.output


def test_adding_a_constraint_is_rejected_on_sqlite(tmp_path: Path) -> None:
    answer = Repository(tmp_path).new(SPEC + "uniqueness: alternate-key\n")
    assert (answer.code, "E331" in answer.output) == (2, True)


@pytest.mark.parametrize(
    ("engine", "made", "instead", "named"),
    with_mysql(
        [
            ("sqlite", IDENTITY["sqlite"], "BIGINT PRIMARY KEY", "id"),
            ("sqlite", "done_at DATETIME)", "done_at DATETIME, tenant VARCHAR(10) NOT NULL)", "tenant"),
            ("postgresql", "BIGSERIAL", "BIGINT", "id"),
            ("postgresql", "BIGSERIAL PRIMARY KEY", "BIGINT", "id"),
            ("postgresql", "ZONE)", "ZONE, tenant TEXT NOT NULL)", "tenant"),
            ("mariadb", "AUTO_INCREMENT ", "", "id"),
            ("mariadb", "done_at DATETIME(6))", "done_at DATETIME(6), tenant INT NOT NULL)", "tenant"),
        ]
    ),
)
def test_required_column_without_a_default_is_rejected(
    repository: Repository, request: pytest.FixtureRequest, engine: str, made: str, instead: str, named: str
) -> None:
    url = url_of(request, engine)
    statement = create(engine).replace(made, instead)
    assert statement != create(engine)
    execute(url, statement)
    output = refusal(repository, url)
    assert f"Claims do not set the column {named}. Give it a default, or make the id auto-incrementing" in output


@pytest.mark.parametrize(
    ("engine", "more"),
    with_mysql(
        [
            ("postgresql", "tenant TEXT NOT NULL DEFAULT ''"),
            ("postgresql", "twice BIGINT GENERATED ALWAYS AS (id * 2) STORED NOT NULL"),
            ("postgresql", "number BIGINT GENERATED BY DEFAULT AS IDENTITY"),
            ("mariadb", "tenant INT NOT NULL DEFAULT 0"),
            ("mariadb", "twice VARCHAR(400) AS (CONCAT(handler, handler)) STORED"),
            ("mariadb", "changed TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP"),
        ]
    ),
)
def test_column_with_an_automatic_value_is_accepted(
    repository: Repository, request: pytest.FixtureRequest, engine: str, more: str
) -> None:
    url = url_of(request, engine)
    execute(url, create(engine, more=f", {more}"))
    run_adoption(repository, url)


@pytest.mark.parametrize(
    ("engine", "instant"),
    with_mysql([("postgresql", "TIMESTAMP"), ("mariadb", "TIMESTAMP(6) NULL"), ("mariadb", "BIGINT")]),
)
def test_timestamp_type_that_does_not_preserve_utc_is_rejected(
    repository: Repository, request: pytest.FixtureRequest, engine: str, instant: str
) -> None:
    url = url_of(request, engine)
    execute(url, create(engine).replace(f"done_at {INSTANT[engine]}", f"done_at {instant}"))
    output = refusal(repository, url)
    assert f"Make it {INSTANT[engine].lower()}," in output.partition("Column done_at is ")[2]
    assert "created_at" not in output


COMMENT_SQL = {
    "postgresql": ("COMMENT ON TABLE {table} IS 'ours'", "SELECT obj_description('{table}'::regclass)"),
    "mysql": (
        "ALTER TABLE {table} COMMENT 'ours'",
        "SELECT table_comment FROM information_schema.tables"
        " WHERE table_schema = DATABASE() AND table_name = '{table}'",
    ),
}


@except_on("mariadb")
def test_adopted_table_can_be_renamed_and_keeps_its_comment(tmp_path: Path, url: URL) -> None:
    """The database chose the name of its primary key."""
    engine = url.get_backend_name()
    tree = SharedTree(tmp_path)
    tree.generate("--init-alembic", spec=SPEC)
    execute(url, create(engine))
    if engine in COMMENT_SQL:
        execute(url, COMMENT_SQL[engine][0].format(table="processed_messages"))
    insert(url, *ROWS)
    assert SILENT in up(tree, url, "upgrade head", "check")
    spec = SPEC.replace("{name: processed_messages", "{name: markers")
    tree.generate(spec=spec)
    assert up(tree, url, "upgrade head", "check", "downgrade -1", "upgrade head", "check").count(SILENT) == 2
    tree.generate("--settled")
    assert SILENT in up(tree, url, "upgrade head", "check")
    tree.generate(spec=spec.replace(", was: processed_messages", ""))
    assert SILENT in up(tree, url, "upgrade head", "check")
    assert count(url, "markers") == len(ROWS)
    if engine in COMMENT_SQL:
        assert value(url, COMMENT_SQL[engine][1].format(table="markers")) == "ours"


@pytest.mark.parametrize("number", ["BIGSERIAL", "BIGINT GENERATED BY DEFAULT AS IDENTITY"])
def test_alembic_check_ignores_how_ids_are_generated(
    tmp_path: Path, request: pytest.FixtureRequest, number: str
) -> None:
    repository = generate(tmp_path)
    url = url_of(request, "postgresql")
    env = repository.root / "migrations/env.py"
    env.write_text(env.read_text().replace("target_metadata=", "compare_server_default=True, target_metadata="))
    execute(url, create("postgresql").replace("BIGSERIAL", number))
    assert SILENT in up(repository, url, "upgrade head", "check")


UNUSUAL_SPEC = """\
inbox: orders
runtime: copy
dialects: [postgresql, sqlite, mysql, mariadb]
key: {type: uuid, name: bigint, problem: ascii(9), value: digest}
table: {name: "受信 {x} $$", was: "受信 {x} $$"}
names: {consumer: inbox, received_at: "時刻's"}
consumers: [credit]
"""


def test_unusual_names_and_every_key_type_are_adopted(tmp_path: Path, url: URL) -> None:
    repository = generate(tmp_path, UNUSUAL_SPEC)
    schema = (tmp_path / "golden/orders" / url.get_backend_name() / "schema.sql").read_text()
    assert not run_in_client(url, schema)
    assert not run_in_client(url, sql_file(repository, url))
    assert SILENT in up(repository, url, "upgrade head", "check")
