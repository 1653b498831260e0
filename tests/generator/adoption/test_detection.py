"""`adopt --standalone` reads the project as `init --standalone` does."""

import pytest
import yaml

from tests.generator.repository.applications import repository
from tests.support.alembic_projects import write

HOOKS = "CREATE TABLE hooks (event_id varchar(100) NOT NULL UNIQUE)"
DB = """\
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase

class Base(DeclarativeBase):
    pass

sessions = async_sessionmaker(create_async_engine("postgresql+asyncpg://localhost/shop"))
"""
SHOP = {
    "pyproject.toml": '[project]\nname = "shop"\n',
    "alembic.ini": "[alembic]\nscript_location = db\n",
    "db/env.py": "from alembic import context\nfrom shop.db import Base\ntarget_metadata = Base.metadata\n",
    "shop/__init__.py": "",
    "shop/db.py": DB,
    "test/conftest.py": 'URL = "sqlite+aiosqlite://"\n',
}


@pytest.fixture
def tree(tmp_path):
    return repository(tmp_path, SHOP)


def test_settings_are_those_of_init_and_generate(adopt, tree):
    result = adopt(HOOKS, "postgresql", "--standalone", "--output", "orders.yaml")
    assert tree.inboxgen("init", "hooks.yaml", "--standalone").code == 0
    adopted = yaml.safe_load(tree.spec)
    starter = yaml.safe_load((tree.root / "hooks.yaml").read_text())
    expected = {
        "dialects": ["postgresql", "sqlite"],
        "api": "async",
        "package": "shop/hooks_inbox",
        "tests": "test",
        "migrations": {"alembic": "db"},
        "app": {"metadata": "shop.db:Base.metadata"},
    }
    for key, value in expected.items():
        assert adopted.get(key) == starter[key] == value
        assert f"detected {key}: " in result.err
    assert "`inboxgen new orders.yaml --configure`" in result.err
    assert adopt(HOOKS, "postgresql", "--standalone").out == tree.spec
    tree.generate("--configure")
    assert "session: AsyncSession" in (tree.root / "shop/hooks_inbox/__init__.py").read_text()


def test_project_is_found_from_the_output_file(adopt, tmp_path):
    write(tmp_path / "service", SHOP)
    adopt(HOOKS, "postgresql", "--standalone", "--output", "service/hooks.yaml")
    assert "\npackage: shop/hooks_inbox\n" in (tmp_path / "service/hooks.yaml").read_text()


@pytest.mark.combine("key", "table")
@pytest.mark.parametrize("key", ["event_id", "event_id, handler"], ids=["complete", "unknown consumers"])
@pytest.mark.parametrize(("table", "has_sqlite"), [("hooks", True), ("billing.hooks", False)])
def test_sqlite_is_added_only_if_the_spec_allows_it(adopt, tree, key, table, has_sqlite):
    columns = ", ".join(f"{name} varchar(50)" for name in key.split(", "))
    result = adopt(f"CREATE TABLE {table} ({columns}, PRIMARY KEY ({key}))", "postgresql", "--standalone")
    assert yaml.safe_load(result.out)["dialects"] == (["postgresql", "sqlite"] if has_sqlite else ["postgresql"])
    notes = [line for line in result.err.splitlines() if line.startswith("found sqlite, but")]
    assert ["schema" in note for note in notes] == ([] if has_sqlite else [True])


def test_other_server_is_reported_but_not_added(adopt, tree):
    result = adopt(HOOKS, "sqlite", "--standalone")
    assert yaml.safe_load(result.out)["dialects"] == ["sqlite"]
    assert "found postgresql too: add it to `dialects`" in result.err


def test_command_creates_a_missing_alembic_environment(adopt):
    assert "`inboxgen new SPEC --init-alembic`" in adopt(HOOKS, "sqlite", "--standalone").err


def test_command_for_a_spec_with_the_runtime_also_configures(adopt, tree):
    assert "`inboxgen new SPEC --configure`" in adopt(HOOKS, "sqlite").err
