"""A revision that calls `create_all()` conflicts with `app.metadata`. The warning names it, and its fixes work."""

import re
import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest

from inboxgen.repository.application.create_all_revisions import create_all_calls
from inboxgen.spec import load
from tests.generator.repository.applications import REVISION, SPEC, repository
from tests.support.alembic_projects import write
from tests.support.printed import run_command, run_printed
from tests.support.warm_start import warm

MODELS = """\
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

class Base(DeclarativeBase):
    pass

class Account(Base):
    __tablename__ = "account"
    id: Mapped[int] = mapped_column(primary_key=True)
"""
ENV = """\
from alembic import context
from sqlalchemy import create_engine

from shop.models import Base

target_metadata = Base.metadata

with create_engine("sqlite:///migrated.db").connect() as connection:
    context.configure(connection=connection, target_metadata=target_metadata)
    with context.begin_transaction():
        context.run_migrations()
"""
FIRST = f"""\
from alembic import op
from shop.models import Base
{REVISION}def upgrade():
    Base.metadata.create_all(op.get_bind())
"""
BUILD = """\
from sqlalchemy import create_engine
from shop.models import Base
engine = create_engine("sqlite:///built.db")
Base.metadata.create_all(engine)
"""
ASYNC_BUILD = """\
import asyncio
from sqlalchemy.ext.asyncio import create_async_engine
from shop.models import Base
async def build():
    engine = create_async_engine("sqlite+aiosqlite:///built.db")
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    await engine.dispose()
asyncio.run(build())
"""
FILES = {
    "requirements.txt": "sqlalchemy\n",
    "alembic.ini": "[alembic]\nscript_location = db\nprepend_sys_path = .\npath_separator = os\n"
    "version_locations = history\n",
    "db/env.py": ENV,
    "history/first.py": FIRST,
    "shop/__init__.py": "",
    "shop/models.py": MODELS,
    "shop/build.py": BUILD,
}
KEY = 'app: {metadata: "shop.models:Base.metadata"}\n'
WARNING = "warning: a revision calls create_all(): history/first.py:6\n"
each_runtime = pytest.mark.parametrize("spec", [f"{SPEC}runtime: none\n", f"{SPEC}dead_letters: {{max_failures: 3}}\n"])


def tables(database):
    with closing(sqlite3.connect(database)) as connection:
        return {name for (name,) in connection.execute("SELECT name FROM sqlite_master WHERE type = 'table'")}


def assert_both_databases_work(root, addition_to_build):
    run_command("alembic upgrade head", cwd=root)
    run_command("alembic check", cwd=root)
    subprocess.run([sys.executable, "-c", addition_to_build + BUILD], cwd=root, env=warm(), check=True)
    assert {"account", "inbox"} <= tables(root / "built.db") == tables(root / "migrated.db") - {"alembic_version"}


@each_runtime
def test_excluding_the_tables_fixes_the_migration(tmp_path, spec):
    tree = repository(tmp_path, FILES)
    output = tree.generate("--configure", spec=spec + KEY)
    assert WARNING in output
    with pytest.raises(AssertionError, match="already exists"):
        run_command("alembic upgrade head", cwd=tmp_path)
    (tmp_path / "migrated.db").unlink()

    (argument,) = re.findall("pass `(tables=.*)`", output)
    write(tmp_path, {"history/first.py": FIRST.replace("get_bind()", f"get_bind(), {argument}")})
    assert "warning" not in tree.generate("--configure")
    assert_both_databases_work(tmp_path, "import orders_inbox.models\n")


@each_runtime
def test_removing_the_key_fixes_the_migration(tmp_path, spec):
    tree = repository(tmp_path, FILES)
    warning = tree.generate("--configure", spec=spec + KEY).partition(WARNING)[2]
    write(tmp_path, {"orders.yaml": spec})
    output = run_printed(warning, "inboxgen new", cwd=tmp_path)
    assert "shop/build.py:4 builds a database without the migrations: call `Marker.metadata.create_all" in output
    assert not re.search("warning|app: {metadata|include_in_create_all", output)

    ((call, module),) = re.findall(r"call `(.*)` \(from (\S+)\) there", warning)
    assert_both_databases_work(tmp_path, f"{BUILD}from {module} import Marker\n{call}\n")


@pytest.mark.parametrize(
    "command",
    [
        "init orders.yaml",
        "init orders.yaml --standalone",
        "adopt old.sql --dialect sqlite --standalone --output orders.yaml",
    ],
)
def test_the_key_is_still_written(tmp_path, command):
    tree = repository(tmp_path, FILES | {"old.sql": "CREATE TABLE events (event_id VARCHAR(50) PRIMARY KEY);"})
    assert WARNING in tree.inboxgen(*command.split()).output
    assert load(tmp_path / "orders.yaml").app_metadata == "shop.models:Base.metadata"


def test_a_candidate_for_the_key_comes_with_the_warning(tmp_path):
    tree = repository(tmp_path, FILES | {"shop/models.py": f"{MODELS}app = FastAPI()\n"})
    output = tree.inboxgen("init", "orders.yaml").output
    assert "a candidate for `app.metadata`" in output
    assert WARNING in output


def test_a_call_after_the_revisions_of_the_inbox_is_harmless(tmp_path):
    tree = repository(tmp_path, FILES | {"history/first.py": REVISION})
    tree.generate(spec=f"{SPEC}runtime: none\n{KEY}")
    write(tmp_path, {"history/last.py": FIRST.replace("first", "last").replace("None", repr(tree.lock.head))})
    assert "warning" not in tree.generate("--configure")


@pytest.mark.parametrize(
    ("code", "conflicts"),
    [
        ("Base.metadata.create_all(bind=bind, checkfirst=True)", True),
        ("op.run_async(lambda connection: connection.run_sync(db.metadata.create_all))", True),
        ("metadata = Base.metadata; metadata.create_all(bind)", True),
        ("Base = declarative_base(metadata=shared); Base.metadata.create_all(bind)", True),
        ("metadata.create_all(bind, tables=[t for t in metadata.sorted_tables if t.name != 'audit'])", True),
        ("metadata.create_all(bind, tables=[t for t in metadata.tables.values() if t.name != 'inbox'])", False),
        ("metadata.create_all(bind, [Account.__table__])", False),
        ("connection.run_sync(metadata.create_all, tables=[Account.__table__])", False),
        ("metadata = sa.MetaData(); metadata.create_all(bind)", False),
        ("def downgrade(): Base.metadata.create_all(bind)", False),
        ("'Replaces metadata.create_all().'  # create_all()", False),
    ],
)
def test_which_calls_conflict(tmp_path, monkeypatch, code, conflicts):
    monkeypatch.chdir(tmp_path)
    write(tmp_path, {"first.py": code})
    assert create_all_calls([tmp_path / "first.py"], ["inbox"]) == (("first.py:1",) if conflicts else ())


@pytest.mark.parametrize(("api", "build"), [("sync", BUILD), ("async", ASYNC_BUILD)], ids=["sync", "async"])
def test_the_printed_call_suits_the_engine(tmp_path, api, build):
    tree = repository(tmp_path, FILES | {"shop/build.py": build})
    output = tree.generate(spec=f"{SPEC}runtime: none\napi: {api}\n")
    ((call, module),) = re.findall(r"without the migrations: call `(.*?)`.* \(from (\S+)\)", output)
    edited = re.sub(r"(?m)^( *).*create_all", rf"\1{call}\n\g<0>", build)
    subprocess.run(
        [sys.executable, "-c", f"from {module} import Marker\n{edited}"], cwd=tmp_path, env=warm(), check=True
    )
    assert tables(tmp_path / "built.db") == {"account", "inbox", "sqlite_sequence"}
