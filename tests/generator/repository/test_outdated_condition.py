"""The commands warn if env.py adds the inbox under an old section or database, and the fix keeps every inbox."""

import re

import pytest

from tests.generator.repository.applications import MULTIDB_ENV, MULTIDB_MAKO, repository
from tests.generator.repository.conditions import WARNING, edit, follow
from tests.generator.repository.histories import STANDALONE
from tests.generator.repository.sections import SHARED, application, section
from tests.support.alembic_projects import alembic, run_python, write

DATABASES = ("accounts", "billing", "audit")
FLASK_APP = """from flask import Flask
from flask_migrate import Migrate
from flask_sqlalchemy import SQLAlchemy

app = Flask(__name__)
app.config["SQLALCHEMY_DATABASE_URI"] = "sqlite:///main.db"
app.config["SQLALCHEMY_BINDS"] = {"billing": "sqlite:///billing.db"}
Migrate(app, SQLAlchemy(app))
"""
FLASK_COMMANDS = """import sys
from flask.cli import cli
for command in sys.argv[1:]:
    cli.main(["db", *command.split()], standalone_mode=False)
"""


def generate(tree, setting, *arguments, inbox="orders"):
    """Run `new` for an inbox with these `migrations` settings, and return its output."""
    spec = f"{STANDALONE.replace('orders', inbox)}table: {inbox}_markers\nmigrations: {{{setting}}}\n"
    write(tree.root, {f"{inbox}.yaml": spec})
    answer = tree.inboxgen("new", f"{inbox}.yaml", *arguments)
    assert answer.code == 0, answer.output
    return answer.output


def dropped_tables(result):
    """Return the tables that `alembic check` would drop. It may report nothing else."""
    output = result.stdout + result.stderr
    tables = set(re.findall(r"(?:\('remove_table', Table\('|autogenerate would drop )(\w+)", output))
    assert bool(tables) == bool(result.status), output
    return tables


def dropped(tree, *sections):
    """Upgrade each section's databases, and return the tables that autogenerate would then drop."""
    runs = (alembic(tree.root, f"-n {name} upgrade heads", f"-n {name} check") for name in sections or ["alembic"])
    return set().union(*map(dropped_tables, runs))


def assert_is_quiet(tree):
    for command in ("regenerate", "check"):
        answer = tree.inboxgen(command)
        assert (answer.code, "warning" in answer.output) == (0, False), answer.output


def assert_fix_keeps_the_inbox(tree, output, *sections):
    assert dropped(tree, *sections) == {"orders_markers"}
    answer = tree.inboxgen("check")
    assert (answer.code, answer.output.count(WARNING)) == (0, 1), answer.output
    follow(tree, output)
    assert dropped(tree, *sections) == set()
    assert_is_quiet(tree)


def multidb(root, sections=("alembic",)):
    """Create a repository with Alembic's multidb template, and a history for each section."""
    metadata = f"import sqlalchemy as sa\ntarget_metadata = {{name: sa.MetaData() for name in {DATABASES}}}"
    script = MULTIDB_ENV.replace("\ntarget_metadata = {}", f"\n{metadata}")
    ini = "".join(f"[{name}]\nversion_locations = db/{name}\ndatabases = {', '.join(DATABASES)}\n" for name in sections)
    ini += "".join(f"[{name}]\nscript_location = unused\nsqlalchemy.url = sqlite:///{name}.db\n" for name in DATABASES)
    files = {
        "db/env.py": script.replace("fileConfig(config.config_file_name)", "pass"),
        "db/script.py.mako": MULTIDB_MAKO,
    }
    return repository(root, {"alembic.ini": SHARED + ini, **files})


@pytest.fixture
def in_billing(tmp_path):
    """A repository with two histories, whose inbox is in the section `billing`."""
    tree = application(tmp_path, section("accounts") + section("billing"))
    assert WARNING not in generate(tree, "section: billing", "--configure")
    return tree


@pytest.mark.parametrize(
    "setting", ["section: billing", "section: payments", ""], ids=["same spec", "new name", "no name"]
)
def test_a_renamed_section(in_billing, setting):
    edit(in_billing.root / "alembic.ini", "[billing]", "[payments]")
    assert_fix_keeps_the_inbox(in_billing, generate(in_billing, setting), "accounts", "payments")


def test_a_renamed_section_that_is_now_the_only_one(in_billing):
    write(in_billing.root, {"alembic.ini": SHARED + section("alembic", "billing")})
    assert_fix_keeps_the_inbox(in_billing, generate(in_billing, ""))


def test_another_section_for_the_same_history(in_billing):
    edit(in_billing.root / "alembic.ini", "[billing]", f"{section('staging', 'billing')}[billing]")
    output = generate(in_billing, "section: billing")
    assert_fix_keeps_the_inbox(in_billing, output, "accounts", "billing", "staging")


def test_two_inboxes_in_a_renamed_section(in_billing):
    generate(in_billing, "section: billing", "--configure", inbox="refunds")
    edit(in_billing.root / "alembic.ini", "[billing]", "[payments]")
    for inbox in ("orders", "refunds"):
        follow(in_billing, generate(in_billing, "section: payments", inbox=inbox))
    assert dropped(in_billing, "accounts", "payments") == set()
    assert "billing" not in (in_billing.root / "db/env.py").read_text()
    assert_is_quiet(in_billing)


@pytest.mark.parametrize("options", [(), ("--configure",)], ids=["amend", "amend and configure"])
def test_an_amended_database(tmp_path, options):
    tree = multidb(tmp_path)
    assert WARNING not in generate(tree, "database: accounts", "--configure")
    assert_fix_keeps_the_inbox(tree, generate(tree, "database: billing", "--amend", *options))


def test_an_amended_database_of_one_section(tmp_path):
    tree = multidb(tmp_path, ("main", "reports"))
    generate(tree, "section: main, database: accounts", "--configure")
    assert_fix_keeps_the_inbox(tree, generate(tree, "section: main, database: billing", "--amend"), "main")


@pytest.mark.parametrize(
    ("other", "target"), [("accounts", "billing"), ("billing", "billing"), ("billing", "audit")], ids=str
)
@pytest.mark.parametrize("is_first", [True, False], ids=["configured first", "configured second"])
def test_moving_one_inbox_keeps_the_other(tmp_path, other, target, is_first):
    tree = multidb(tmp_path)
    databases = {"orders": "accounts", "refunds": other}
    for inbox in ("refunds", "orders"):  # Only the last revision can be amended.
        generate(tree, f"database: {databases[inbox]}", inbox=inbox)
    for inbox in sorted(databases, reverse=not is_first):
        generate(tree, f"database: {databases[inbox]}", "--configure", inbox=inbox)
    assert_is_quiet(tree)
    assert_fix_keeps_the_inbox(tree, generate(tree, f"database: {target}", "--amend"))


def test_the_warning_lasts_until_the_online_call_is_corrected(tmp_path):
    tree = multidb(tmp_path)
    generate(tree, "database: accounts", "--configure")
    generate(tree, "database: billing", "--amend")
    edit(tmp_path / "db/env.py", 'name == "accounts"', 'name == "billing"', 1)
    assert_fix_keeps_the_inbox(tree, generate(tree, "database: billing"))


@pytest.mark.tier("slow")
@pytest.mark.parametrize(("old", "new"), [("", "billing"), ("billing", "")])
def test_flask_migrate(tmp_path, old, new):
    tree = repository(tmp_path, {"app.py": FLASK_APP})
    assert run_python(tmp_path, FLASK_COMMANDS, ["init --multidb"]).status == 0
    assert WARNING not in generate(tree, f"database: '{old}'", "--configure")
    output = generate(tree, f"database: '{new}'", "--amend")
    assert dropped_tables(run_python(tmp_path, FLASK_COMMANDS, ["upgrade", "check"])) == {"orders_markers"}
    follow(tree, output)
    assert dropped_tables(run_python(tmp_path, FLASK_COMMANDS, ["check"])) == set()
    assert_is_quiet(tree)


@pytest.mark.parametrize(
    "argument",
    [
        "{inbox} if {section} in ('old', 'billing') else {own}",
        "{inbox} if {section} == 'old' or {section} == 'billing' else {own}",
        "{inbox} if {section} == 'old' else {inbox} if {section} == 'billing' else {own}",
        "{inbox} if {section} != 'accounts' else {own}",
        "{inbox} if {section} == 'BILLING'.lower() else {own}",
        "{own} if {section} == 'accounts' else {inbox}",
        "{own} if {section} == 'billing' and context.is_offline_mode() else {inbox}",
    ],
)
def test_a_correct_condition_gets_no_warning(in_billing, argument):
    parts = {"inbox": "with_orders_inbox(target_metadata)", "own": "target_metadata"}
    parts["section"] = "context.config.config_ini_section"
    configured = '{inbox} if {section} == "billing" else {own}'
    edit(in_billing.root / "db/env.py", configured.format(**parts), argument.format(**parts))
    assert dropped(in_billing, "billing") == set()
    assert_is_quiet(in_billing)
