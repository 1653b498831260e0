"""A SQL file's header describes that file."""

import re

import pytest

from inboxgen.dialects import DATABASES
from tests.generator.changes.trees import change_tree
from tests.support.repositories import Repository


def headers(change, dialect):
    paths = list(change_tree(change).rglob(f"{dialect}/0*.sql"))
    assert paths
    return "\n".join(path.read_text().partition("\n\n")[0] for path in paths)


@pytest.mark.parametrize("change", ["rename_table", "rename_column"])
def test_a_rename_describes_only_its_own_database(change):
    for dialect in DATABASES:
        text = headers(change, dialect).replace("\n-- ", " ")
        assert [other for other, database in DATABASES.items() if database.title in text] == [dialect]


@pytest.mark.parametrize("dialect", ["postgresql", "mssql"])
def test_exclusive_locks_block_readers_too(dialect):
    assert "Readers and writers" in headers("rename_table", dialect)


def test_a_reused_index_is_not_called_a_new_key():
    assert "is created" not in headers("index_to_alternate_key", "postgresql")


@pytest.mark.parametrize("change", ["add_options", "move_to_schema"])
def test_each_grant_is_a_statement_on_its_own_line(change):
    (revision,) = change_tree(change).glob("2/migrations/versions/*.py")
    for text in (headers(change, "postgresql"), revision.read_text().split('"""')[1]):
        assert (
            len(re.findall(r"(?m)^(?:-- )?GRANT .* TO (?:consumer|operator)_user;$", text)) == text.count("GRANT") > 0
        )


def test_replacing_an_option_names_the_contract_migration(tmp_path):
    repository = Repository(tmp_path)
    spec = "inbox: orders\nruntime: copy\ndialects: [sqlite]\nmigrations: none\nmessages: {Credit: {amount: int}}\n"
    repository.new(spec + "consumers: {credit: {handles: Credit, fingerprint: all}}")

    answer = repository.new(spec + "consumers: {credit: {handles: Credit}}\ndead_letters: {max_failures: 3}")

    assert "inboxgen new orders.yaml --settled" in answer.output.partition("Next:")[2]
    assert "--settled" in next(tmp_path.glob("golden/orders/sqlite/0002*")).read_text()
