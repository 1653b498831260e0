"""After a DBA runs a SQL file, the `alembic stamp` command in its header brings Alembic up to date."""

import re
from pathlib import Path

import pytest

from tests.conftest import missing
from tests.databases.migrations import repositories
from tests.databases.migrations.clients import run_script
from tests.databases.migrations.databases import Database, database
from tests.databases.migrations.states import add_markers, state_of, version_of
from tests.product.examples.concurrency_test_runner import repository
from tests.support.alembic_projects import alembic
from tests.support.servers import NoServer

ENGINES = ("sqlite", "postgresql", "mariadb", "mysql")
STAMP = re.compile(r"`alembic (stamp \w+)`")


@pytest.mark.parametrize("engine", ENGINES)
def test_header_gives_the_stamp_command(engine: str, tmp_path: Path) -> None:
    """This covers the upgrade, and a downgrade from which `alembic upgrade` can run again."""
    folder = repository("bytes_key", tmp_path / "repository")
    files = (folder / "golden" / "bytes_key" / engine).rglob("0001_*.sql")
    down, up = sorted(files, key=lambda path: path.name)
    try:
        with database(engine, tmp_path) as where:
            for file, check in ((up, "check"), (down, "upgrade head")):
                script = file.read_text(encoding="utf-8")
                assert not run_script(where, script)
                (stamp,) = STAMP.findall(script)
                completed = alembic(folder, stamp, check, env={"DATABASE_URL": where.url})
                assert completed.status == 0, completed.stdout + completed.stderr
    except NoServer as error:
        missing(str(error))


@pytest.mark.parametrize("where", ENGINES, indirect=True)
def test_revision_leaves_a_manually_created_inbox_unchanged(where: Database) -> None:
    old = repositories.repository("add_key_column").old
    assert not run_script(where, old.sql_file(where.engine))
    add_markers(where, old)
    before = state_of(where)
    completed = alembic(old.folder, "upgrade head", env={"DATABASE_URL": where.url})
    assert completed.status and "already exists" in completed.stderr
    assert (state_of(where), version_of(where)) == (before, "")
