"""A revision executes and prints exactly its own SQL, for the server that it is connected to."""

import io
import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from types import ModuleType

import black
import pytest
from alembic.migration import MigrationContext
from alembic.operations import Operations
from hypothesis import given, settings
from hypothesis import strategies as st
from sqlalchemy import URL, Connection, create_engine, inspect, text
from sqlalchemy.engine import Dialect as SQLAlchemyDialect

from inboxgen.changes import Migration
from inboxgen.dialects.layout import wrap
from inboxgen.dialects.steps import Steps
from inboxgen.model import MYSQL_DIALECTS, Api, Dialect, Inbox
from inboxgen.targets.alembic import init_files
from inboxgen.targets.rendering.formatting import LINE_LENGTH
from inboxgen.targets.revision.literals import with_literal
from inboxgen.targets.revision.module import Destination, revision_file, revision_id
from tests.support.alembic_projects import (
    FIRST,
    ORDER,
    alembic,
    first_revision,
    make_inbox,
    write_init_environment,
    write_package,
)
from tests.support.repositories import Repository, count


def load(source: str) -> ModuleType:
    module = ModuleType("revision")
    exec(compile(source, "revision.py", "exec"), module.__dict__)
    return module


def revision_of(statements: Mapping[Dialect, list[str]]) -> ModuleType:
    inbox = make_inbox(dialects=tuple(statements))
    up = {dialect: Steps(tuple(items)) for dialect, items in statements.items()}
    return load(revision_file(inbox, Migration("x", ORDER, up, up), Destination(""), revision=FIRST, parent=None))


def offline(module: ModuleType, dialect: str, direction: str = "upgrade") -> str:
    buffer = io.StringIO()
    dialect_class: Callable[..., SQLAlchemyDialect] = URL.create(dialect).get_dialect()
    context = MigrationContext.configure(
        dialect=dialect_class(paramstyle="named"),
        opts={"as_sql": True, "output_buffer": buffer},
    )
    with Operations.context(context):
        getattr(module, direction)()
    return buffer.getvalue()


def online(module: ModuleType, connection: Connection) -> None:
    with Operations.context(MigrationContext.configure(connection)):
        module.upgrade()


@pytest.fixture
def connection(engine_url: URL) -> Iterator[Connection]:
    engine = create_engine(engine_url)
    with engine.connect() as opened:
        yield opened
    engine.dispose()


@pytest.mark.parametrize("dialect", Dialect)
def test_alembic_output_contains_the_offline_script(tmp_path: Path, dialect: Dialect) -> None:
    inbox = make_inbox()
    write_package(tmp_path, inbox)
    write_init_environment(tmp_path, inbox)
    (tmp_path / "migrations/versions").mkdir()
    (tmp_path / "migrations/versions/ours.py").write_text(first_revision(inbox))

    completed = alembic(tmp_path, f"-x url={dialect}:// upgrade head --sql")

    assert completed.status == 0, completed.stderr
    assert offline(load(first_revision(inbox)), dialect) in completed.stdout


def test_redirected_script_is_utf8_under_a_code_page(tmp_path: Path) -> None:
    inbox = make_inbox()
    write_package(tmp_path, inbox)
    write_init_environment(tmp_path, inbox)
    statement = "SELECT 'Zürich, Łódź'"
    steps = {dialect: Steps((statement,)) for dialect in Dialect}
    revision = revision_file(inbox, Migration("x", ORDER, steps, steps), Destination(""), revision=FIRST, parent=None)
    (tmp_path / "migrations/versions").mkdir()
    (tmp_path / "migrations/versions/ours.py").write_text(revision, encoding="utf-8")

    script = subprocess.check_output(
        [sys.executable, "-m", "alembic", "-x", "url=mysql://", "upgrade", "head", "--sql"],
        cwd=tmp_path,
        env=os.environ | {"PYTHONIOENCODING": "cp1252"},
    )

    assert statement.encode() in script


def test_colons_and_percent_signs_arrive_untouched(connection: Connection) -> None:
    value = r"50%, %s, %(a, %%, 10:30:00, :name, ::type, \:x, {brace}, ${dollar}"
    server = "mariadb" if getattr(connection.dialect, "is_mariadb", False) else connection.dialect.name
    literal = value.replace("\\", "\\\\") if server in MYSQL_DIALECTS else value
    module = revision_of({Dialect(server): ["CREATE TABLE t (v VARCHAR(200))", f"INSERT INTO t VALUES ('{literal}')"]})

    online(module, connection)

    assert connection.scalar(text("SELECT v FROM t")) == value
    assert literal in offline(module, server)


@settings(max_examples=200, deadline=None)
@given(st.text(st.characters(codec="utf-8", exclude_categories=["Cc", "Zl", "Zp"]) | st.sampled_from("\"'\\:{}$ a")))
def test_any_value_survives_as_a_python_literal(value: str) -> None:
    statement = "SELECT '" + value.replace("'", "''") + "'"
    source = with_literal("", statement, "", margin=0)
    compiled = text(eval(source)).compile(dialect=URL.create("sqlite").get_dialect()())
    assert (re.sub(r"^\s*SELECT\s+", "SELECT ", str(compiled)).rstrip(), compiled.params) == (statement, {})


@settings(max_examples=200, deadline=None)
@given(
    st.lists(
        st.sampled_from(
            ["a,", "AND", "(", ")", "'x  y'", '"p q"', "`r s`", "[t]] u v]", "'it''s so'", "-- c d\n", "w" * 30]
        )
    )
)
def test_wrapping_changes_only_the_whitespace_between_tokens(tokens: list[str]) -> None:
    wrapped = wrap(" ".join(tokens), 20)
    assert re.fullmatch(r"\s*".join(map(re.escape, tokens)), wrapped)


def test_mysql_url_of_a_mariadb_server_uses_mariadb_sql(mariadb_url: URL) -> None:
    module = revision_of({Dialect.MYSQL: ["CREATE TABLE wrong (a INT)"], Dialect.MARIADB: ["CREATE TABLE t (a INT)"]})
    engine = create_engine(mariadb_url.set(drivername="mysql+pymysql"))
    with engine.connect() as connection:
        online(module, connection)
        assert inspect(connection).get_table_names() == ["t"]
    engine.dispose()


def test_nothing_runs_on_a_server_that_the_spec_does_not_have(connection: Connection) -> None:
    is_mysql = connection.dialect.name in MYSQL_DIALECTS
    there = MYSQL_DIALECTS if is_mysql else (connection.dialect.name,)
    module = revision_of({dialect: ["CREATE TABLE t (a INT)"] for dialect in Dialect if dialect not in there})

    online(module, connection)

    assert inspect(connection).get_table_names() == []
    assert offline(module, connection.dialect.name) == ""


@pytest.mark.tier("slow")
@pytest.mark.parametrize(("server", "listed"), [("mariadb", "mysql"), ("mysql", "mariadb")])
@pytest.mark.parametrize("replaces", [False, True])
def test_the_other_server_is_refused_until_the_spec_lists_it(
    tmp_path: Path, request: pytest.FixtureRequest, server: str, listed: str, replaces: bool
) -> None:
    url = request.getfixturevalue(f"{server}_url").set(drivername="mysql+pymysql")
    spec = "inbox: orders\nruntime: copy\ndialects: [{}]\nconsumers: [credit]\n"
    repository = Repository(tmp_path)
    repository.new(spec.format(listed), "--init-alembic")

    refused = repository.alembic(url, "upgrade head")
    assert refused.status != 0
    assert f"add {server} to `dialects` in the spec" in refused.stderr
    assert count(url, "alembic_version") == 0

    assert repository.new(spec.format(server if replaces else f"{listed}, {server}")).code == 0
    completed = repository.alembic(url, "upgrade head", "check")
    assert completed.status == 0, completed.stderr
    assert count(url, "inbox") == 0


def generated(inbox: Inbox) -> dict[str, str]:
    files = {file.path: file.text for file in init_files(inbox) if file.path.endswith(".py")}
    return {**files, "migrations/versions/ours.py": first_revision(inbox)}


@pytest.mark.parametrize("api", Api)
@pytest.mark.parametrize("schema", [None, "messaging"])
@pytest.mark.parametrize("dialects", [tuple(Dialect), (Dialect.POSTGRESQL,)])
def test_revision_is_formatted_with_black(api: Api, schema: str | None, dialects: tuple[Dialect, ...]) -> None:
    mode = black.Mode(line_length=LINE_LENGTH)
    for path, source in generated(in_schema(make_inbox(api=api, dialects=dialects), schema)).items():
        assert black.format_str(source, mode=mode) == source, path


def in_schema(inbox: Inbox, schema: str | None) -> Inbox:
    return replace(inbox, table=replace(inbox.table, schema=schema))


@pytest.mark.parametrize("api", Api)
@pytest.mark.tier("slow")
def test_output_passes_mypy_and_ruff(tmp_path: Path, mypy_cache: str, api: Api) -> None:
    inbox = in_schema(make_inbox(api=api), "messaging")
    write_package(tmp_path, inbox)
    sources = generated(inbox)
    for path, source in sources.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(source)
    ruff = ["ruff", "check", "--isolated", "--select=E,F,I,UP,B,SIM,RUF,C4,PIE,RET", "--ignore=E501"]
    for tool in (["mypy", "--strict"], ruff):
        pytest.importorskip(tool[0])
        done = subprocess.run(
            [sys.executable, "-m", *tool, *sources],
            cwd=tmp_path,
            env={"MYPYPATH": str(tmp_path / "src"), "MYPY_CACHE_DIR": mypy_cache},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr


def test_the_docstring_is_safe_and_wrapped() -> None:
    order = 'Migrate first: """quotes""" and \\d and ' + "many words " * 30 + "\n\nThen the code."
    inbox = make_inbox(name='or"ders')
    module = load(
        revision_file(inbox, Migration("create_inbox", order, {}, {}), Destination(""), revision=FIRST, parent="0000")
    )
    assert module.__doc__ is not None
    assert module.__doc__.startswith('or"ders: create inbox\n\nMigrate first: ')
    assert "\\d and many words" in module.__doc__
    assert module.__doc__.rstrip().endswith("Then the code.\nGenerated by inboxgen.")
    assert max(map(len, module.__doc__.splitlines())) <= LINE_LENGTH
    assert (module.revision, module.down_revision) == (FIRST, "0000")


def test_the_id_depends_on_the_spec_and_the_parent_alone() -> None:
    first = revision_id(["a", "b"], None)
    assert first == revision_id(["a", "b"], "") == "6e18b662b03d"
    assert len({first, revision_id(["a", "b"], "p"), revision_id(["ab"], None), revision_id(["b", "a"], None)}) == 4
