"""After `--configure`, Alembic and its plugins get the result of `with_inbox` in place of the user's metadata."""

import copy

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from alembic.operations import Operations

from tests.generator.repository.applications import SPEC, repository
from tests.support.generated import generated
from tests.support.repositories import execute

INI = "[alembic]\nscript_location = db\npath_separator = os\nprepend_sys_path = .\n"
ENV = """\
import os

import sqlalchemy as sa
from alembic import context
from alembic.autogenerate import comparators

target_metadata = sa.MetaData(info={{"views": ["open_orders"]}})
sa.Table("account", target_metadata, sa.Column("id", sa.Integer))


def include_name(name, kind, parents):
    return True


{plugin}

with sa.create_engine(os.environ["DATABASE_URL"]).connect() as connection:
    context.configure(connection=connection, target_metadata=target_metadata, include_name=include_name)
    with context.begin_transaction():
        context.run_migrations()
"""
READS_INFO = """\
@comparators.dispatch_for("schema")
def compare_views(autogen_context, operations, schemas):
    assert autogen_context.metadata.info["views"] == ["open_orders"]
    assert "account" in autogen_context.metadata.tables
"""
# These two replace the metadata, so a table that they do not see is dropped.
REPLACING = """\
from alembic.autogenerate import api

original = api.AutogenContext.__init__

def replace_metadata(self, *arguments, **options):
    original(self, *arguments, **options)
    given, self.metadata = self.metadata, sa.MetaData()
    for table in {tables}:
        table.to_metadata(self.metadata)

api.AutogenContext.__init__ = replace_metadata
"""
TESTS_FOR_A_LIST = REPLACING.format(
    tables='given.sorted_tables if hasattr(given, "sorted_tables") else [t for m in given for t in m.sorted_tables]'
)
COPIES_TABLES = REPLACING.format(tables="given.tables.values()")
FILTERS_BY_NAME = """\
def include_name(name, kind, parents):
    return kind != "table" or name in context.get_context().opts["target_metadata"].tables
"""


@pytest.mark.parametrize("runtime", ["none", "copy"])
@pytest.mark.parametrize(
    "plugin",
    [READS_INFO, TESTS_FOR_A_LIST, COPIES_TABLES, FILTERS_BY_NAME],
    ids=["reads info", "tests for a list", "copies tables", "filters by name"],
)
def test_code_that_reads_the_metadata_still_finds_no_difference(tmp_path, sqlite_url, plugin, runtime):
    files = {"alembic.ini": INI, "db/env.py": ENV.format(plugin=plugin), "db/versions/.keep": ""}
    tree = repository(tmp_path, files)
    execute(sqlite_url, "CREATE TABLE account (id INTEGER)")
    tree.migrate(sqlite_url, "check")

    assert "update db/env.py" in tree.generate("--configure", spec=f"{SPEC}runtime: {runtime}\n")
    tree.migrate(sqlite_url)


def test_with_inbox_keeps_the_naming_convention():
    metadata = sa.MetaData(naming_convention={"pk": "key_of_%(table_name)s"})
    sa.Table("posts", metadata, sa.Column("id", sa.Integer, primary_key=True))
    combined = generated().models.with_inbox(metadata)
    with sa.create_engine("sqlite://", poolclass=sa.NullPool).connect() as connection:
        context = MigrationContext.configure(connection, opts={"target_metadata": combined})
        added = {change[1].name for change in compare_metadata(context, combined) if change[0] == "add_table"}
        assert added == {"posts", "inbox"}
        Operations(context).create_table("posts", sa.Column("id", sa.Integer, primary_key=True))
        assert sa.inspect(connection).get_pk_constraint("posts")["name"] == "key_of_posts"


def test_a_nested_or_copied_result_keeps_the_attributes():
    with_inbox = generated().models.with_inbox
    metadata = sa.MetaData(info={"views": []})
    assert with_inbox(with_inbox(metadata)).info is copy.copy(with_inbox(metadata)).info is metadata.info
    assert not hasattr(with_inbox([metadata]), "info")
