"""The first revision of a standalone inbox has the T-SQL of `schema.sql`. The stand-in executes no DDL."""

import re

import pytest
from sqlalchemy import URL

from inboxgen.model import Dialect
from inboxgen.schema import create_statements
from tests.databases.alembic.standalone import ALL_DIALECTS, OPTIONS, generate

CASES = [(dialects, options) for dialects in ("mssql", ALL_DIALECTS) for options in OPTIONS.values()]
CASES += [("mssql", "table: {schema: messaging}\n"), ("mssql, mariadb", "table: {schema: a.b}\n")]


def tokens(sql):
    """Split T-SQL into literals, unquoted names and punctuation. DATETIME2 has the precision 7 by default."""
    found = re.findall(r"N'(?:[^']|'')*'|\[(?:[^\]]|\]\])*\]|\w+|[^\s;]", sql.replace("DATETIME2(7)", "DATETIME2"))
    return [token[1:-1] if token.startswith("[") else token for token in found]


@pytest.mark.parametrize(("dialects", "options"), CASES)
def test_script_has_the_statements_of_schema_sql(tmp_path, syntax_errors, dialects, options):
    repository = generate(tmp_path, dialects, options)

    completed = repository.alembic(URL.create("mssql"), "upgrade head --sql")

    assert completed.status == 0, completed.stderr
    assert not syntax_errors(completed.stdout)
    body = completed.stdout.partition("-- Running upgrade")[2].partition("\n")[2].partition("INSERT INTO alembic_")[0]
    batches = [tokens(batch) for batch in body.split("\nGO\n") if batch.strip()]
    assert batches == [tokens(sql) for sql in create_statements(repository.inbox(), Dialect.MSSQL)]
