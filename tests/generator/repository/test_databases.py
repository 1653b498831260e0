"""Alembic runs each revision once per database, so the spec names the inbox's."""

import pytest

from inboxgen.repository.configure.edits import add_metadata
from inboxgen.repository.configure.env_wrapper import SECTION_NAME, wrapped
from tests.generator.repository.applications import ENV, MULTIDB_ENV, MULTIDB_MAKO, REVISION, SPEC, repository
from tests.support.alembic_projects import write
from tests.support.printed import run_printed
from tests.support.releases import ALL_TABLES, Tree

MULTIDB = {"alembic.ini": "[alembic]\nscript_location = db\ndatabases = accounts, billing\n", "db/env.py": MULTIDB_ENV}
FLASK_ENV = f"{ENV}current_app.extensions['migrate']\ncontext.run_migrations(engine_name=name)\n"
EXTENSION = "from flask_alembic import Alembic\nalembic = Alembic(metadatas={})\n"
FLASK_ALEMBIC = {"app.py": EXTENSION.format("{'default': users, 'billing': invoices}"), "db/script.py.mako": ""}


def spec(database, width=100):
    setting = "" if database is None else f"migrations: {{database: '{database}'}}\n"
    return f"{SPEC}key: {{message_id: string({width})}}\n{setting}".replace("sqlite", "postgresql")


def flask_migrate(settings):
    return {"db/env.py": FLASK_ENV, "settings.py": settings}


def rejected(tree, text, *arguments):
    """Return the output of a run that must fail without writing."""
    write(tree.root, {"orders.yaml": text})
    before = tree.files()
    answer = tree.new(text, *arguments)
    assert answer.code == 3, answer.output
    assert tree.files() == before
    return " ".join(answer.output.split())


@pytest.mark.parametrize(
    ("files", "choices"),
    [
        (MULTIDB, '"accounts", "billing"'),
        ({**MULTIDB, "db/env.py": ENV, "db/script.py.mako": MULTIDB_MAKO}, '"accounts", "billing"'),
        (
            {"db/env.py": f"{ENV}run_migrations(engine_name='a')\nrun_migrations(engine_name='billing')"},
            '"a", "billing"',
        ),
        (flask_migrate("app.config['SQLALCHEMY_BINDS'] = {'billing': url}"), '"" (the default), "billing"'),
        (flask_migrate("app.config.update(SQLALCHEMY_BINDS={'billing': url})"), '"" (the default), "billing"'),
        (FLASK_ALEMBIC, '"default", "billing"'),
    ],
)
def test_databases_are_listed_instead_of_chosen(tmp_path, files, choices):
    tree = repository(tmp_path, files)
    assert f"[R517]: Alembic migrates several databases: {choices} " in rejected(tree, spec(None))
    assert f"""[R517]: "typo" is not one of Alembic's databases: {choices} """ in rejected(tree, spec("typo"))
    tree.generate(spec=spec("billing"))


@pytest.mark.parametrize("database", ["", "billing"])
def test_any_name_is_accepted_if_the_code_computes_them(tmp_path, database):
    tree = repository(tmp_path, flask_migrate("SQLALCHEMY_BINDS = {'audit': url, **from_environment()}"))
    assert '"" (the default), and others' in rejected(tree, spec(None))
    assert f'for the database "{database}" only' in tree.generate(spec=spec(database))


@pytest.mark.parametrize(
    ("files", "arguments"),
    [
        ({**MULTIDB, "db/env.py": ENV}, ()),
        ({**FLASK_ALEMBIC, "app.py": EXTENSION.format("{'default': users}")}, ()),
        ({}, ("--init-alembic",)),
    ],
)
def test_single_database_has_no_name(tmp_path, files, arguments):
    tree = repository(tmp_path, files)
    assert "Alembic migrates only one database" in rejected(tree, spec(""), *arguments)
    tree.generate(*arguments, spec=spec(None))


def test_metadata_is_added_to_the_named_database_only(tmp_path):
    tree = repository(tmp_path, MULTIDB)
    own = "target_metadata.get(name)"
    argument = f'target_metadata=with_orders_inbox({own}) if name == "billing" else {own}'
    assert argument in tree.generate(spec=spec("billing"))
    assert argument in tree.inboxgen("check").output
    assert add_metadata(MULTIDB_ENV, "orders_inbox", database="billing").count(argument) == 2
    tree.generate("--configure")
    assert tree.inboxgen("check").code == 0


def test_flask_alembic_step_names_the_entry(tmp_path):
    output = repository(tmp_path, FLASK_ALEMBIC).generate(spec=spec("billing"))
    assert 'wrap the entry of `metadatas` for the database "billing" only in `with_orders_inbox(...)`' in output


def test_environment_is_not_edited_where_the_name_is_unbound():
    loop = "for name in names:\n    run_migrations(engine_name=name)\n"
    script = f"{ENV}context.configure(target_metadata=tables)\n{loop}"
    assert add_metadata(script, "orders_inbox", database="billing") == script


@pytest.mark.parametrize(
    ("second", "expected"),
    [
        ("a", 'with_two(with_one(tables)) if name == "a" else tables'),
        ("b", 'with_one(tables) if name == "a" else with_two(tables) if name == "b" else tables'),
    ],
)
def test_second_inbox_does_not_repeat_the_first(second, expected):
    assert wrapped(wrapped("tables", "one", {"name": ["a"]}), "two", {"name": [second]}) == expected


@pytest.mark.parametrize("test", [f"{SECTION_NAME} in ('a', 'b')", f"{SECTION_NAME} == other", "name == 'b'"])
def test_users_condition_is_kept_whole_if_it_can_hold_for_the_inbox(test):
    own = f"these if {test} else those"
    assert wrapped(own, "one", {SECTION_NAME: ["a"]}) == f'with_one({own}) if {SECTION_NAME} == "a" else {own}'


def test_database_of_the_only_revision_can_be_amended(tmp_path):
    tree = repository(tmp_path, MULTIDB)
    tree.generate(spec=spec("accounts"))
    output = rejected(tree, spec("billing"))
    assert '[R518]: `migrations.database` changed from "accounts" to "billing"' in output
    assert "inboxgen new orders.yaml --amend" in output
    assert "was replaced by" in run_printed(output, "inboxgen new", "--amend", cwd=tmp_path)


def test_later_change_of_database_needs_every_revision_accepted(tmp_path):
    tree = repository(tmp_path, MULTIDB)
    tree.generate(spec=spec("accounts"))
    tree.generate(spec=spec("accounts", 200))
    head = tree.lock.head
    assert "[R518]" in rejected(tree, spec("billing", 200), "--amend")
    output = rejected(tree, spec("billing", 200))
    assert "--amend" not in output
    first, second = sorted(f"db/versions/{path.name}" for path in tmp_path.glob("db/versions/*.py"))
    assert f"inboxgen new orders.yaml --accept {first} --accept {second}" in output
    output = rejected(tree, tree.spec, "--accept", first)
    assert "[R518]" in output
    run_printed(output, "inboxgen new", cwd=tmp_path)
    assert tree.lock.head == head
    assert "up to date" in tree.generate()


def test_released_tree_regenerates_without_the_setting(tmp_path):
    tree = Tree.copy_of(ALL_TABLES, tmp_path)
    write(tree.root, {"migrations/script.py.mako": MULTIDB_MAKO})
    (first,) = (f"migrations/versions/{path.name}" for path in tree.root.glob("migrations/versions/*.py"))
    assert "warning: the new revision cannot run" in tree.generate("--accept", first)
    assert tree.inboxgen("check").code == 0
    tree.generate("--amend", spec=f"{tree.spec}migrations: {{database: billing}}\n")
    (upgrade,) = tree.root.glob(f"migrations/versions/{tree.lock.head}_*.py")
    assert 'if engine_name != "billing":' in upgrade.read_text()


@pytest.mark.parametrize(("folder", "name"), [("db/versions", ""), ("history", "billing")])
def test_computed_names_are_suggested_from_the_revisions(tmp_path, folder, name):
    files = {
        "alembic.ini": f"[alembic]\nscript_location = db\nversion_locations = {folder}\n",
        "db/env.py": MULTIDB_ENV,
        f"{folder}/first.py": f"{REVISION}def upgrade_{name}() -> None:\n    pass\n",
    }
    tree = repository(tmp_path, files)
    assert f'`migrations: {{database: "{name}"}}`' in rejected(tree, spec(None))
    tree.generate(spec=spec("added_later"))
