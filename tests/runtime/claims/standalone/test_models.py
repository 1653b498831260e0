"""A standalone package has the runtime's tables and revisions, and Alembic finds no difference from its model."""

import re
from importlib import import_module

import pytest
import sqlalchemy as sa
from alembic.migration import MigrationContext
from alembic.operations import Operations

from tests.generator.changes.adopted_table import SPEC as ADOPTED_WITH_RUNTIME
from tests.generator.changes.cases import CASES
from tests.generator.changes.databases import DRIVERS, url_of
from tests.generator.changes.upgrading import SILENT, up
from tests.runtime.claims.standalone.specs import ALL_TYPES, SERVERS
from tests.support.generated import generated, packages_folder
from tests.support.repositories import Repository, execute
from tests.support.scripts import without_table_description

STANDALONE = "runtime: none\n"
ADOPTED = ADOPTED_WITH_RUNTIME.replace("runtime: copy\n", "")
REVISION_ID = re.compile(r"\b[0-9a-f]{12}(?![0-9a-f])")
RENAMED = """\
inbox: orders
consumers: [credit]
retention: 30d
names: {consumer: Handler, received_at: order, processed_at: done at, dedup_key: Once}
"""
SPECS = {
    "mixed": f"{RENAMED}{SERVERS}\nkey: {ALL_TYPES}\n",
    "alternate key": f"{RENAMED}{SERVERS}\nkey: cloudevents\nuniqueness: alternate-key\n",
    "schema": f"{RENAMED}dialects: [postgresql, mssql]\ntable: {{schema: Messaging}}\n",
}


def compare_server_defaults(repository):
    env = repository.root / "migrations/env.py"
    env.write_text(env.read_text().replace("target_metadata=", "compare_server_default=True, target_metadata="))


@pytest.mark.parametrize(
    ("name", "servers"), [("mixed", DRIVERS), ("alternate key", DRIVERS), ("schema", ["postgresql"])]
)
@pytest.mark.tier("slow")
def test_alembic_check_is_silent(request, tmp_path, name, servers):
    repository = Repository(tmp_path)
    answer = repository.new(SPECS[name] + STANDALONE, "--init-alembic")
    assert answer.code == 0, answer.output
    compare_server_defaults(repository)
    if name == "schema":
        execute(url_of(request, "postgresql"), 'CREATE SCHEMA "Messaging"')
    for server in servers:
        assert SILENT in up(repository, url_of(request, server), "upgrade head", "check")


def schema_files(root, specs):
    root.mkdir()
    repository = Repository(root)
    first, *later = specs
    answers = [repository.new(first, "--init-alembic")]
    for spec in later:
        answers += [repository.new(spec), repository.new(spec, "--settled")]
    assert all(answer.code == 0 for answer in answers), answers
    # A revision's id is a hash of the whole spec, so it differs.
    return {
        REVISION_ID.sub("ID", path): REVISION_ID.sub("ID", without_table_description(path, text))
        for path, text in repository.files().items()
        if "versions/" in path or path.endswith("schema.sql")
    }


@pytest.mark.parametrize(
    "specs", [[SPECS["schema"]], [ADOPTED], CASES["remove_key_column"].specs], ids=["schema", "adopted", "key change"]
)
def test_revisions_and_schema_equal_those_with_the_runtime(tmp_path, specs):
    specs = [spec.replace("runtime: copy\n", "") for spec in specs]
    expected = schema_files(tmp_path / "copy", [f"{spec}runtime: copy\n" for spec in specs])
    assert {path.rpartition(".")[2] for path in expected} == {"py", "sql"}
    found = schema_files(tmp_path / "none", [spec + STANDALONE for spec in specs])
    if specs != [ADOPTED]:
        # tests/databases/alembic/test_plain_revision.py compares this revision's table with schema.sql.
        first = "migrations/versions/ID_orders_create_inbox.py"
        assert "op.create_table(" in found.pop(first)
        assert "op.create_table(" not in expected.pop(first)
    assert found == expected


def test_import_adds_no_reflection_listener():
    before = len(sa.Table("any", sa.MetaData()).dispatch.column_reflect)
    generated(ADOPTED.replace("orders", "imported_once") + STANDALONE)
    assert len(sa.Table("any", sa.MetaData()).dispatch.column_reflect) == before


def test_with_inbox_keeps_the_naming_convention(capsys):
    models = generated("inbox: orders\ndialects: [postgresql]\nconsumers: [credit]\n" + STANDALONE).models
    yours = sa.MetaData(naming_convention={"uq": "one_%(column_0_name)s"})
    assert models.with_inbox(None) is None
    assert models.with_inbox([yours]) == models.with_inbox(yours) == [yours, models.Base.metadata]
    options = {"as_sql": True, "target_metadata": models.with_inbox(yours)}
    context = MigrationContext.configure(dialect_name="postgresql", opts=options)
    Operations(context).create_unique_constraint(None, "users", ["email"])
    assert "one_email" in capsys.readouterr().out


def test_with_inbox_lists_the_applications_metadata_once():
    convention = {"ix": "x%(constraint_name)s"}
    source = f'import sqlalchemy as sa\nmetadata = sa.MetaData("shop", naming_convention={convention})'
    (packages_folder() / "standalone_shop.py").write_text(source)
    package = generated(f"{RENAMED}dialects: [postgresql]\napp: {{metadata: 'standalone_shop:metadata'}}\n{STANDALONE}")
    yours = import_module("standalone_shop").metadata
    assert package.models.with_inbox(yours) == [yours]
    assert [index.name for index in yours.tables["inbox"].indexes if index.unique] == ["Once"]
