"""`new` adds its revision to the application's history, however Alembic is configured."""

import re

import pytest
from alembic.script import ScriptDirectory

from inboxgen.model import Migrations
from inboxgen.repository.revisions.environment import find_environment
from tests.generator.repository.applications import ENV, LAYOUTS, REVISION, SECTIONS, SPEC, repository
from tests.support.alembic_projects import write
from tests.support.printed import run_command, run_printed
from tests.support.repositories import Repository, count


def assert_attached(root, layout):
    folder = root / layout.folder
    scripts = ScriptDirectory(str(folder), version_locations=[str(folder / layout.versions)])
    (head,) = scripts.get_heads()
    assert scripts.get_revision(head).down_revision == "first"


@pytest.mark.parametrize("layout", LAYOUTS.values(), ids=LAYOUTS)
def test_revision_follows_the_existing_head(tmp_path, layout):
    output = layout.create(tmp_path).generate(spec=SPEC)
    assert_attached(tmp_path, layout)
    assert layout.command in output
    assert f"in {layout.folder}/env.py" in output
    detected = find_environment(tmp_path, Migrations())
    assert find_environment(tmp_path, Migrations(ini=layout.folder)) == detected


@pytest.mark.parametrize("name", ["flask_migrate", "location_overridden_in_code", "named_section"])
def test_spec_can_name_an_ini_without_a_usable_default_section(tmp_path, name):
    layout = LAYOUTS[name]
    layout.create(tmp_path)
    (ini,) = (path for path in layout.files if path.endswith(".ini"))
    assert find_environment(tmp_path, Migrations(ini=ini)).script_folder == layout.folder


def test_the_printed_command_names_both_configuration_files(tmp_path, sqlite_url):
    """Alembic would look for the other file in its working directory."""
    backend = tmp_path / "backend"
    write(backend, {"pyproject.toml": '[project]\nname = "shop"\nversion = "1"\n'})
    run_command("alembic init -t pyproject migrations", cwd=backend)
    settings = '[tool.alembic]\nscript_location = "%(here)s/migrations"\nprepend_sys_path = ["%(here)s"]\n'
    setting = f"sqlalchemy.url = {sqlite_url}".replace("%", "%%")
    ini = re.sub(r"(?m)^sqlalchemy.url.*", lambda _: setting, (backend / "alembic.ini").read_text())
    write(backend, {"pyproject.toml": settings, "alembic.ini": ini})
    answer = Repository(tmp_path).new("dialects: [sqlite]\nconsumers: [credit]\n")
    run_printed(answer.output, "alembic", "upgrade head", cwd=tmp_path)
    assert count(sqlite_url, "inbox") == 0


def test_init_alembic_uses_an_existing_environment(tmp_path):
    layout = LAYOUTS["flask_migrate"]
    layout.create(tmp_path).generate("--init-alembic", spec=SPEC)
    assert_attached(tmp_path, layout)
    assert not (tmp_path / "alembic.ini").exists()


def test_init_alembic_ignores_a_sibling_service(tmp_path):
    layout = LAYOUTS["subproject"]
    tree = layout.create(tmp_path)
    write(tmp_path, {"billing/orders.yaml": SPEC})
    assert tree.inboxgen("new", "billing/orders.yaml", "--init-alembic").code == 0
    (revision,) = tmp_path.rglob("*_create_inbox.py")
    assert revision.parent == tmp_path / "billing/migrations/versions"


def test_search_stops_at_the_project(tmp_path):
    LAYOUTS["no_ini"].create(tmp_path)
    write(tmp_path, {"specs/orders.yaml": SPEC, "billing/pyproject.toml": ""})
    assert find_environment(tmp_path / "specs", Migrations()).script_folder == "../shop/migrations"
    assert find_environment(tmp_path / "billing", Migrations()) is None


TWO_SECTIONS = {
    "alembic.ini": f"{SECTIONS}[tenant]\nscript_location = shop:db/tenant\n",
    "shop/db/main/env.py": ENV,
    "shop/db/tenant/env.py": ENV,
}


@pytest.mark.parametrize(
    ("files", "named", "expected"),
    [
        (TWO_SECTIONS, "", "[R515]: there are 2 Alembic environments: shop/db/main, shop/db/tenant"),
        (TWO_SECTIONS, "alembic.ini", "[R515]"),
        (TWO_SECTIONS, "shop", "[R501]: shop has no env.py"),
        (TWO_SECTIONS, "typo", "env.py was found in shop/db/main, shop/db/tenant"),
        ({"migrations/versions/first.py": REVISION}, "", "migrations/versions/first.py: error[R516]"),
        ({"db/env.py": ENV, "db/versions/2024/first.py": REVISION}, "", "db/versions/2024/first.py: error[R516]"),
    ],
)
def test_unclear_layout_is_rejected_without_writing(tmp_path, files, named, expected):
    spec = SPEC + (f"migrations: {{alembic: {named}}}\n" if named else "")
    tree = repository(tmp_path, {**files, "orders.yaml": spec})
    before = set(tmp_path.rglob("*"))
    answer = tree.new(spec, "--init-alembic")
    assert answer.code == 3
    assert expected in answer.output
    assert set(tmp_path.rglob("*")) == before


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("connection.execution_options(schema_translate_map={None: tenant})", True),
        ("options = {'schema_translate_map': {None: tenant}}", True),
        ("# We use search_path instead of schema_translate_map.", False),
    ],
)
def test_schema_translation_is_detected_in_code_only(tmp_path, line, expected):
    repository(tmp_path, {"db/env.py": f"{ENV}{line}\n"})
    assert find_environment(tmp_path, Migrations()).translates_schemas is expected
