"""`check` fails with S309 for a certain drop of the inbox, warns of a doubtful one, and is otherwise silent."""

import json
import os
import re
import shutil

import pytest
from sqlalchemy import make_url

from tests.generator.repository.histories import STANDALONE, add_revision, application
from tests.support.alembic_projects import run_python
from tests.support.releases import Tree

KEY = "ix_inbox_message_id_consumer"
DROP_TABLE = "op.drop_table('inbox')"
DROP_KEY = f"op.drop_index(op.f('{KEY}'), table_name='inbox')"
CREATE_TABLE = "op.create_table('inbox', sa.Column('message_id', sa.Uuid()), sa.Column('consumer', sa.String(200)))"
CREATE_KEY = f"op.create_index(op.f('{KEY}'), 'inbox', ['message_id', 'consumer'], unique=True)"
CREATE_KEY_AT_MARGIN = f"op.execute('\\nCREATE UNIQUE INDEX {KEY} ON\\ninbox (message_id, consumer)')"
BATCH = "with op.batch_alter_table('inbox', schema=None) as batch_op:\n    "
DROP = f"{DROP_KEY}\n{DROP_TABLE}"
CREATE = f"{CREATE_TABLE}\n{CREATE_KEY}"
RENAME = "table: {name: seen, was: inbox}\n"
DROPS_TABLE = "this revision drops the inbox's table inbox"
DROPS_KEY = f"this revision drops the inbox's unique key {KEY}"

# Each history has the upgrade() of the revisions that follow the inbox's.
HARMFUL = {
    "table": ([DROP_TABLE], DROPS_TABLE),
    "index": ([DROP_KEY], DROPS_KEY),
    "constraint": ([f"op.drop_constraint('{KEY}', 'inbox', type_='unique')"], DROPS_KEY),
    "batch mode": ([f"{BATCH}batch_op.drop_index(batch_op.f('{KEY}'))"], DROPS_KEY),
    "among other changes": (
        [
            f"op.create_table('a', sa.Column('b', sa.Integer()))\n{DROP}\nop.execute('UPDATE a SET b = 1')",
            "op.create_index('ix_a', 'a', ['b'], unique=True)",
        ],
        DROPS_TABLE,
    ),
    "index after unrelated code": (["sa.Enum('a', name='status').create(op.get_bind())", DROP_KEY], DROPS_KEY),
    "repaired without its key": ([DROP, CREATE_TABLE], DROPS_KEY),
    "dropped again after a repair": ([DROP, CREATE, DROP], DROPS_TABLE),
}
DOUBTFUL = {
    "a condition": [f"if op.get_context().dialect.name == 'oracle':\n    {DROP_TABLE}"],
    "an early return": [f"if op.get_context().dialect.name != 'oracle':\n    return\n{DROP_TABLE}"],
    "repaired from the model": [DROP, "from orders_inbox import Marker\nMarker.__table__.create(op.get_bind())"],
    "repaired from a file": [DROP, "op.execute(open('repair.sql').read())"],
    "repaired by a function": [DROP, "from shop import repairs\nrepairs.restore_markers(op)"],
    "index rebuilt in batch mode": [
        f"{BATCH}batch_op.drop_index('{KEY}')\n    batch_op.create_unique_constraint('uq', ['message_id', 'consumer'])"
    ],
    "after an enum": [f"sa.Enum('a', name='status').create(op.get_bind())\n{DROP}"],
    "before a session's commit": [DROP, "sa.orm.Session(op.get_bind()).commit()"],
    "in a try block": [f"try:\n    {DROP_TABLE}\nexcept sa.exc.DBAPIError:\n    pass"],
    "key replaced a revision earlier": [CREATE_KEY.replace(KEY, "uq"), DROP_KEY],
    "key replaced by SQL at the left margin": [f"{DROP_KEY}\n{CREATE_KEY_AT_MARGIN.replace(KEY, 'uq')}"],
    "no longer unique": [f"{DROP_KEY}\n{CREATE_KEY.replace('True', 'False')}"],
}
CORRECT = {
    "another table": ["op.drop_table('inbox_archive')"],
    "another index": ["op.drop_index('ix_mine', table_name='inbox')"],
    "the key's name on another table": [f"op.drop_index('{KEY}', table_name='archive')"],
    "another schema": [
        f"op.drop_index('{KEY}', table_name='inbox', schema='mail')\nop.drop_table('inbox', schema='mail')"
    ],
    "another schema in batch mode": [BATCH.replace("None", "'mail'") + f"batch_op.drop_index('{KEY}')"],
    "a computed schema": ["op.drop_table('inbox', schema=op.get_context().opts['archive'])"],
    "a comment and a string": [f'# {DROP_TABLE}\nprint("{DROP_TABLE}")'],
    "repaired later": [DROP, "pass", CREATE],
    "repaired with SQL": [DROP_KEY, f"op.execute('CREATE UNIQUE INDEX {KEY} ON inbox (message_id, consumer)')"],
    "index rebuilt": [f"{DROP_KEY}\n{CREATE_KEY}"],
    "index rebuilt by SQL at the left margin": [f"{DROP_KEY}\n{CREATE_KEY_AT_MARGIN}"],
    "repaired with keyword arguments": [
        DROP,
        "op.create_table(table_name='inbox')",
        f"op.create_index(index_name='{KEY}', table_name='inbox', columns=['message_id', 'consumer'], unique=True)",
    ],
    "index turned into a constraint": [
        DROP_KEY,
        f"op.create_unique_constraint(constraint_name='{KEY}', table_name='inbox', columns=['message_id', 'consumer'])",
    ],
    "repaired with an inline constraint": [
        DROP,
        f"op.create_table('inbox', sa.UniqueConstraint('message_id', 'consumer', name='{KEY}'))",
    ],
    "table swapped": [f"{CREATE_TABLE.replace('inbox', 'copy')}\n{DROP_TABLE}\nop.rename_table('copy', 'inbox')"],
}


@pytest.fixture(scope="module")
def generated(tmp_path_factory):
    tree = application(tmp_path_factory.mktemp("generated"), make_url("sqlite://"))
    tree.generate("--configure", spec=STANDALONE)
    return tree.root


@pytest.fixture
def tree(generated, tmp_path):
    return Tree(shutil.copytree(generated, tmp_path / "tree"))


def reported(tree):
    """Return what `check` reports, which must be S309 or nothing."""
    answer = tree.inboxgen("check", "--format", "json")
    found = json.loads(answer.output)
    assert {problem["code"] for problem in found} <= {"S309"}
    assert answer.code == (1 if found else 0)
    return [problem["what"] for problem in found]


def warned(tree):
    """Return the warnings about drops from a `check` that must pass."""
    answer = tree.inboxgen("check")
    assert answer.code == 0, answer.output
    return re.findall(r"(?m)^warning: \S+ (.*) \(S309\)$", answer.output)


@pytest.mark.parametrize("name", HARMFUL)
def test_a_drop_fails_the_check(tree, name):
    upgrades, expected = HARMFUL[name]
    for upgrade in upgrades:
        add_revision(tree, upgrade)
    assert reported(tree) == [expected]


@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_history_passes(tree, name):
    for upgrade in CORRECT[name]:
        add_revision(tree, upgrade)
    assert reported(tree) == []


@pytest.mark.parametrize("name", DOUBTFUL)
def test_a_doubtful_drop_warns(tree, name):
    for upgrade in DOUBTFUL[name]:
        add_revision(tree, upgrade)
    assert warned(tree) == [DROPS_TABLE if DROP_TABLE in "".join(DOUBTFUL[name]) else DROPS_KEY]


def test_a_drop_in_a_function_of_the_revision_warns(tree):
    path = tree.root / f"migrations/versions/{add_revision(tree, 'tidy()')}.py"
    path.write_text(f"{path.read_text()}\n\ndef tidy():\n    {DROP_TABLE}\n")
    assert warned(tree) == [DROPS_TABLE]


@pytest.mark.parametrize(
    ("option", "folder"),
    [
        ("recursive_version_locations = true", "migrations/versions/2027/01"),
        (f"version_locations = migrations/versions{os.pathsep}shop", "shop"),
    ],
)
def test_a_drop_in_another_folder_warns(tree, option, folder):
    path = tree.root / f"migrations/versions/{add_revision(tree, DROP)}.py"
    os.renames(path, tree.root / folder / path.name)
    assert reported(tree) == []  # Alembic does not read that folder yet.
    ini = tree.root / "alembic.ini"
    ini.write_text(ini.read_text().replace("[alembic]", f"[alembic]\n{option}"))
    assert warned(tree) == [DROPS_TABLE]


def test_a_drop_warns_without_migrations(tree):
    tree.generate(spec=STANDALONE + "migrations: none\n")
    add_revision(tree, DROP)
    assert warned(tree) == [DROPS_TABLE]


def test_a_drop_of_another_table_of_the_inbox_warns(tree):
    drop = "op.drop_table('orders_dead_letters')"
    add_revision(tree, drop)
    tree.generate(spec=STANDALONE.replace("runtime: none\nextras: []", "dead_letters: {max_failures: 5}"))
    assert reported(tree) == []
    add_revision(tree, drop)
    assert warned(tree) == ["this revision drops the inbox's table orders_dead_letters"]


@pytest.mark.parametrize(("adoption", "outcome"), [(", was: inbox", reported), ("", warned)])
def test_an_earlier_table_in_the_default_schema_is_the_inbox_only_if_adopted(tmp_path, sqlite_url, adoption, outcome):
    tree = application(tmp_path, sqlite_url)
    add_revision(tree, CREATE_TABLE)
    spec = (
        "inbox: orders\nruntime: copy\ndialects: [postgresql]\n"
        f"consumers: [credit]\ntable: {{schema: public{adoption}}}\n"
    )
    tree.generate("--configure", spec=spec)
    add_revision(tree, DROP_TABLE)
    assert outcome(tree) == [DROPS_TABLE]


def test_github_gets_each_warning_with_its_path_in_the_repository(tree):
    revision = add_revision(tree, DOUBTFUL["after an enum"][0])
    env = tree.root / "migrations/env.py"
    env.write_text(f"config.set_main_option('version_locations', 'other')\n{env.read_text()}")
    (tree.root / "orders_inbox/models.py").unlink()

    answer = Tree(tree.root / "migrations").inboxgen("check", "../orders.yaml", "--format", "github")

    assert re.findall(r"(?m)^::(.*?)::", answer.output) == [
        "error file=orders_inbox/models.py,title=S303",
        f"warning file=migrations/versions/{revision}.py,line=11,col=5",
        "warning file=migrations/env.py,line=1",
    ]
    assert len(re.findall(r"(?m)^warning: ", answer.output)) == 2


def test_other_commands_warn_until_the_printed_comment_is_added(tree):
    path = tree.root / f"migrations/versions/{add_revision(tree, DROP)}.py"
    for command in ("new", "regenerate"):
        answer = tree.inboxgen(command, "orders.yaml")
        assert answer.code == 0
        assert f"warning: migrations/versions/{path.name}:10:5: {DROPS_TABLE} (S309)" in answer.output

    (comment,) = re.findall("`(#.*?)`", answer.output)
    path.write_text(path.read_text().replace(DROP_TABLE, f"{DROP_TABLE}  {comment}"))
    assert reported(tree) == []
    assert tree.generate() == "orders.yaml: up to date\n"


def test_a_drop_in_a_downgrade_passes_without_loading_the_generator(tree):
    add_revision(tree, "pass", DROP)
    script = "import sys; from inboxgen.cli import run; print(run(['check']), 'inboxgen.spec.shape' in sys.modules)"
    assert run_python(tree.root, script).stdout == "orders.yaml: up to date\n0 False\n"


def test_an_ancestor_may_drop_an_older_table_of_that_name(tmp_path, sqlite_url):
    tree = application(tmp_path, sqlite_url)
    add_revision(tree, CREATE)
    add_revision(tree, DROP)
    tree.generate("--configure", spec=STANDALONE)
    assert reported(tree) == []


def test_only_the_current_name_of_a_renamed_table_is_protected(tmp_path, sqlite_url):
    tree = application(tmp_path, sqlite_url)
    add_revision(tree, CREATE)
    tree.generate("--configure", spec=STANDALONE + "table: seen\n")
    add_revision(tree, DROP)
    assert reported(tree) == []
    tree.generate(spec=STANDALONE + "table: {name: inbox, was: seen}\n")
    assert reported(tree) == []
    add_revision(tree, "op.drop_table('seen')")
    assert reported(tree) == []
    add_revision(tree, DROP_TABLE)
    assert reported(tree) == [DROPS_TABLE]


def test_a_later_generated_revision_is_not_a_repair(tree):
    add_revision(tree, DROP)
    tree.generate(spec=STANDALONE + "extra_columns: {note: string(20)}\n")
    assert reported(tree) == [DROPS_TABLE]


def test_a_revision_for_another_dialect_is_not_a_repair(tree):
    add_revision(tree, DROP_KEY)
    tree.generate(spec=STANDALONE.replace("[sqlite]", "[sqlite, postgresql]"))
    assert warned(tree) == [DROPS_KEY]


def test_a_revision_for_another_dialect_does_not_repair_another_table_of_the_inbox(tmp_path, sqlite_url):
    tree = application(tmp_path, sqlite_url)
    spec = STANDALONE.replace("runtime: none\nextras: []", "dead_letters: {max_failures: 5}")
    tree.generate("--configure", spec=spec)
    add_revision(tree, "op.drop_table('orders_dead_letters')")
    tree.generate(spec=spec.replace("[sqlite]", "[sqlite, postgresql]"))
    assert warned(tree) == ["this revision drops the inbox's table orders_dead_letters"]


@pytest.mark.parametrize("name", HARMFUL)
def test_a_drop_before_a_rename_warns(tree, name):
    upgrades, expected = HARMFUL[name]
    for upgrade in upgrades:
        add_revision(tree, upgrade)
    tree.generate(spec=STANDALONE + RENAME)
    assert warned(tree) == [expected]


@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_history_stays_silent_after_a_rename(tree, name):
    for upgrade in CORRECT[name]:
        add_revision(tree, upgrade)
    add_revision(tree, "op.drop_table('seen')")
    tree.generate(spec=STANDALONE + RENAME)
    add_revision(tree, DROP)
    assert warned(tree) == []


@pytest.mark.usefixtures("without_package")
@pytest.mark.parametrize("dialect", ["postgresql", "mysql", "mariadb", "mssql", "sqlite"])
@pytest.mark.parametrize(("uniqueness", "prefix"), [("unique-index", "ix"), ("alternate-key", "uq")])
def test_each_drop_is_judged_by_the_names_of_its_time(tmp_path, sqlite_url, dialect, uniqueness, prefix):
    tree = application(tmp_path, sqlite_url)
    spec = STANDALONE.replace("sqlite", dialect) + f"uniqueness: {uniqueness}\n"
    add_revision(tree, DROP_TABLE)  # an older table of the user's
    tree.generate("--configure", spec=spec)
    expected = []
    for old, new in [("inbox", "seen"), ("seen", "handled")]:
        key = f"{prefix}_{old}_message_id_consumer"
        add_revision(tree, f"op.drop_constraint('pk_{old}', '{old}')\nop.drop_table('{new}')")
        add_revision(tree, f"op.drop_constraint('{key}', '{old}')")
        add_revision(tree, f"op.drop_table('{old}')")
        expected += [DROPS_KEY.replace(KEY, key), f"this revision drops the inbox's table {old}"]
        tree.generate(spec=f"{spec}table: {{name: {new}, was: {old}}}\n")
        tree.generate("--settled")
    tree.generate(spec=f"{spec}table: handled\n")
    assert sorted(warned(tree)) == sorted(expected)


@pytest.mark.usefixtures("without_package")
@pytest.mark.parametrize("dialect", ["postgresql", "mysql", "mssql"])
def test_a_drop_before_a_move_to_another_schema_warns(tmp_path, sqlite_url, dialect):
    tree = application(tmp_path, sqlite_url)
    spec = STANDALONE.replace("sqlite", dialect)
    tree.generate("--configure", spec=spec + "table: {schema: old}\n")
    add_revision(tree, "op.drop_table('inbox', schema='new')")
    add_revision(tree, f"op.drop_index('{KEY}', 'inbox', schema='old')")
    tree.generate(spec=spec + "table: {schema: new, was: inbox}\n")
    assert warned(tree) == [DROPS_KEY]


@pytest.mark.usefixtures("without_package")
@pytest.mark.parametrize("dialect", ["postgresql", "mysql", "mssql", "sqlite"])
def test_a_drop_before_a_column_rename_warns(tmp_path, sqlite_url, dialect):
    tree = application(tmp_path, sqlite_url)
    spec = STANDALONE.replace("sqlite", dialect)
    tree.generate("--configure", spec=spec)
    add_revision(tree, DROP_KEY)
    tree.generate(spec=spec + "key: {event_id: {type: uuid, was: message_id}}\n")
    assert warned(tree) == [DROPS_KEY]
    tree.generate("--settled")
    assert warned(tree) == [DROPS_KEY]


@pytest.mark.usefixtures("without_package")
@pytest.mark.parametrize(("uniqueness", "prefix"), [("unique-index", "ix"), ("alternate-key", "uq")])
def test_a_former_name_is_found_in_wrapped_sql(tmp_path, sqlite_url, uniqueness, prefix):
    tree = application(tmp_path, sqlite_url)
    old = "billing_processed_webhook_events"
    key = f"{prefix}_{old}_message_id_consumer"
    spec = f"{STANDALONE}uniqueness: {uniqueness}\n"
    tree.generate("--configure", spec=f"{spec}table: {old}\n")
    add_revision(tree, f"op.drop_constraint('{key}', '{old}')")
    tree.generate(spec=f"{spec}table: {{name: seen, was: {old}}}\n")
    assert warned(tree) == [DROPS_KEY.replace(KEY, key)]


def test_a_squashed_history_is_checked_too(tree):
    for path in tree.root.glob("migrations/versions/*.py"):
        path.unlink()
    add_revision(tree, f"{DROP_TABLE}\n{CREATE}", DROP)
    tree.generate("--squashed")
    assert reported(tree) == []
    add_revision(tree, DROP)
    assert reported(tree) == [DROPS_TABLE]
