"""T-SQL means the same in every code page, of the client and of the database."""

import codecs
import re

import pytest
from sqlalchemy import make_url

from tests.support.repositories import Repository
from tests.support.trees import tree

BACKFILL = "münchen \N{MULTIPLICATION SIGN} 東京:a😀"
SPEC = """\
inbox: orders
dialects: [mssql, sqlite]
table: einträge
retention: 30d
dead_letters: {max_failures: 3}
consumers: {credit: {stored_as: 入金}}
key:
  message_id: string(100)
"""
SEED = "seed: {table: früher, page_by: [id], key: {message_id: id}, consumer: handler, processed: 1 = 1}\n"


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    repository = Repository(tmp_path_factory.mktemp("code_pages"))
    column = f"  site: {{type: string(40), backfill: '{BACKFILL}'}}\n"
    later = SPEC + column + SEED.replace("id}", "id, site: site}")
    for answer in (repository.new(SPEC, "--init-alembic"), repository.new(later)):
        assert answer.code == 0, answer.output
    return repository


def test_a_file_that_is_not_ascii_has_a_byte_order_mark(repository):
    paths = list(repository.root.rglob("*.sql"))
    assert {"schema.sql", "statements.sql", "purge.sql", "seed.sql"} < {path.name for path in paths}
    for path in paths:
        assert path.read_bytes().startswith(codecs.BOM_UTF8) == ("mssql" in path.parts), path
    assert repository.inboxgen("check").code == 0


def test_an_ascii_spec_gives_ascii_files():
    assert {path.read_bytes().isascii() for path in tree("three_consumers").rglob("mssql/**/*.sql")} == {True}


def test_no_literal_passes_through_the_code_page_of_the_database(repository):
    for path in repository.root.rglob("mssql/**/*.sql"):
        for prefix, literal in re.findall(r"--.*|(N?)'((?:[^']|'')*)'", path.read_text(encoding="utf-8")):
            assert prefix or literal.isascii(), path


def test_the_offline_script_is_ascii(repository, syntax_errors):
    script = repository.alembic(make_url("mssql+pymssql://"), "upgrade head --sql").stdout

    assert script.isascii()
    assert not syntax_errors(script)
    as_bytes = r"' \+ CAST\(0x(\w+) AS nvarchar\(max\)\) \+ N'"
    decoded = re.sub(as_bytes, lambda match: bytes.fromhex(match[1]).decode("utf-16-le"), script)
    assert f"N''{BACKFILL}''" in decoded
    assert "CREATE TABLE [einträge]" in decoded
