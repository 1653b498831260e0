"""The bare command creates an Alembic environment only in a new repository, and a rejected run changes nothing."""

import re

import pytest

from tests.generator.repository.applications import repository
from tests.support.alembic_projects import write
from tests.support.printed import run_printed
from tests.support.releases import Tree
from tests.support.repositories import count

SPEC = "dialects: [sqlite]\nkey: {message_id: uuid}\nconsumers: [credit]\n"
ASYNC_CODE = "from sqlalchemy.ext.asyncio import AsyncSession\n"


@pytest.mark.parametrize(
    "files",
    [
        {},
        {"README.md": "# Shop\n", "pyproject.toml": "", ".venv/pyvenv.cfg": "", ".venv/lib/six.py": ""},
        {"logo.png": "", "docker/init.sql": "", "web/main.ts": "", "web/node_modules/orm/migrations/index.js": ""},
    ],
    ids=["empty", "without code", "without Python"],
)
def test_the_bare_command_works_in_a_new_repository(tmp_path, sqlite_url, files):
    tree = repository(tmp_path, files)
    run_printed(tree.generate(spec=SPEC), "alembic upgrade", cwd=tmp_path, env={"DATABASE_URL": str(sqlite_url)})
    assert count(sqlite_url, "inbox") == 0
    for command in ("check", "new"):
        assert tree.inboxgen(command, "orders.yaml").output == "orders.yaml: up to date\n"


def test_it_writes_what_the_option_writes(tmp_path):
    bare, asked = (repository(tmp_path / name, {}) for name in ("bare", "asked"))
    assert bare.generate(spec=SPEC) == asked.generate("--init-alembic", spec=SPEC)
    assert bare.files() == asked.files()


def test_a_spec_without_migrations_gets_no_environment(tmp_path):
    tree = repository(tmp_path, {})
    tree.generate(spec=f"{SPEC}migrations: none\n")
    assert not (tmp_path / "alembic.ini").exists()
    assert "[R412]" in tree.new(tree.spec.replace("migrations: none\n", "")).output


@pytest.mark.parametrize(
    "files",
    [
        {"shop/.git/HEAD": "", "shop/tools/build.py": ""},
        {"shop/.git/HEAD": "", "shop/migrations/001_accounts.sql": ""},
        {"shop/.git/HEAD": "", "shop/backend/.git": ""},
        {"shop/.git/HEAD": "", "shop/.gitmodules": ""},
        {"shop/.git": "", "pyproject.toml": ""},
        {"requirements.txt": ""},
        {".git/HEAD": "", "backend/app.py": ""},
    ],
    ids=["code", "another tool", "nested", "submodule not checked out", "in a submodule", "no git", "sibling"],
)
def test_any_other_project_is_rejected_and_left_as_it_was(tmp_path, files):
    write(tmp_path, {**files, "shop/orders.yaml": SPEC})
    before = Tree(tmp_path).files()
    answer = Tree(tmp_path / "shop").inboxgen("new", "orders.yaml")
    assert (answer.code, "[R412]" in answer.output) == (3, True)
    assert Tree(tmp_path).files() == before


OTHER_TOOLS = {
    "Flyway": "src/main/resources/db/migration/V1__ledger.sql",
    "Prisma": "prisma/migrations/20260101_ledger/migration.sql",
    "EF Core": "Migrations/20260101_Ledger.cs",
    "Rails": "db/migrate/20260101_ledger.rb",
    "goose": "internal/db/migrations/00001_ledger.sql",
}


@pytest.mark.parametrize("folder", [".", "events"])
@pytest.mark.parametrize("tool", OTHER_TOOLS)
def test_a_project_with_another_migration_tool_is_offered_sql_scripts(tmp_path, tool, folder):
    whole = repository(tmp_path, {OTHER_TOOLS[tool]: "", f"{folder}/orders.yaml": SPEC})
    before = whole.files()
    tree = Tree(tmp_path / folder)
    answer = tree.inboxgen("new", "orders.yaml")
    assert (answer.code, "[R412]" in answer.output) == (3, True)
    assert whole.files() == before

    (setting,) = re.findall("set `(migrations: .*?)`", answer.output)
    tree.generate(spec=f"{SPEC}{setting}\n")
    assert list(tree.root.glob("golden/orders/sqlite/0001_*.sql"))
    assert not (tree.root / "alembic.ini").exists()


def test_a_run_after_a_rejected_one_still_fits_the_spec_to_the_project(tmp_path):
    tree = repository(tmp_path, {"orders_inbox/models.py": "# mine\n"})
    answer = tree.new(SPEC, "--init-alembic")
    assert (answer.code, tree.spec) == (3, SPEC)
    assert "note: would add to orders.yaml:\n  inbox: orders\n" in answer.output

    (tmp_path / "orders_inbox/models.py").unlink()
    write(tmp_path, {"pyproject.toml": "", "db.py": ASYNC_CODE})
    tree.generate("--init-alembic")
    assert "\napi: async" in tree.spec


def test_a_run_that_ends_after_completing_the_spec_can_be_repeated(tmp_path, monkeypatch):
    def interrupt(_plan):
        raise KeyboardInterrupt

    tree = repository(tmp_path, {})
    with monkeypatch.context() as patch:
        patch.setattr("inboxgen.cli.commands.new.apply", interrupt)
        assert tree.new(SPEC).code != 0
    assert "\ninbox: orders\n" in tree.spec
    assert "create migrations/env.py" in tree.generate()
