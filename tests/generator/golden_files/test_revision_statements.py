"""A revision executes the statements of its SQL files, and MySQL can show the whole of each refusal."""

import io
import re
from pathlib import Path
from types import ModuleType

import pytest
from alembic import op
from alembic.migration import MigrationContext
from alembic.operations import Operations

from inboxgen.model import MYSQL_DIALECTS, Dialect
from tests.databases.migrations.offline import SESSION_STATEMENT, statements
from tests.generator.changes.cases import CASES
from tests.generator.changes.trees import CHANGES, change_tree
from tests.support.scripts import body

# MySQL cuts the name of an unknown column, which carries the refusal, at this length.
MAX_REFUSAL_BYTES = 192
_REFUSAL = re.compile(r"'DO `(.*?)`'", re.DOTALL)
_LITERAL_BREAK = re.compile(r"'\n\s*'")
_PARENTHESIS = re.compile(r" ?([()]) ?")
_COLUMN_OPERATION = re.compile(r'ALTER TABLE [\w".]+ (ADD|ALTER|DROP) COLUMN (?!IF )')
_TSQL_SESSION_STATEMENT = re.compile(r"SET LOCK_TIMEOUT ")


def load_revision(path: Path) -> ModuleType:
    module = ModuleType("revision")
    exec(compile(path.read_text(encoding="utf-8"), str(path), "exec"), module.__dict__)
    # This function wraps each T-SQL statement in session settings and error handling.
    module.__dict__["execute_batch"] = lambda sql, **_: op.execute(sql)
    return module


def executed_sql(module: ModuleType, direction: str, dialect: Dialect) -> str:
    """Run `upgrade` or `downgrade` in offline mode, and return the script."""
    output = io.StringIO()
    options = {"as_sql": True, "output_buffer": output, "mssql_batch_separator": ""}
    context = MigrationContext.configure(dialect_name=dialect, dialect_opts={"paramstyle": "named"}, opts=options)
    with Operations.context(context):
        getattr(module, direction)()
    return output.getvalue().replace("False", "FALSE")  # An override is a Python value.


def steps(script: str) -> list[str]:
    """Return the statements on one line each, except those for the transaction and the session."""
    found = (_PARENTHESIS.sub(r"\1", " ".join(sql.split())) for sql in statements(script))
    # Alembic's column operations quote only where they must, and omit the default NULL.
    found = (re.sub(r'"|(?<!NOT)(?<!NOT ) ?NULL$', "", sql) if _COLUMN_OPERATION.match(sql) else sql for sql in found)
    return [sql for sql in found if not SESSION_STATEMENT.match(sql) and not _TSQL_SESSION_STATEMENT.match(sql)]


@pytest.mark.parametrize("name", [name for name, case in CASES.items() if case.revision or case.settled])
def test_revision_executes_the_statements_of_its_sql_files(name: str) -> None:
    revisions = list(change_tree(name).glob("*/migrations/versions/*.py"))
    assert revisions
    for path in revisions:
        module = load_revision(path)
        for dialect in Dialect:
            if dialect is Dialect.MYSQL and name == "add_dialect":  # The revision stops, as MySQL is not listed.
                continue
            files = list(path.parents[2].glob(f"golden/orders/{dialect}/**/*_{module.revision}_*.sql"))
            for direction in ("upgrade", "downgrade"):
                matching = (file for file in files if file.name.endswith(".down.sql") == (direction == "downgrade"))
                script = "".join(body(file.read_text(encoding="utf-8"), dialect) for file in matching)
                assert steps(executed_sql(module, direction, dialect)) == steps(script), (path.name, dialect, direction)


@pytest.mark.parametrize("dialect", MYSQL_DIALECTS)
def test_each_refusal_fits_into_the_error_message(dialect: Dialect) -> None:
    paths = [path for name in CHANGES for path in change_tree(name).rglob(f"{dialect}/**/0*.sql")]
    literals = {literal for path in paths for literal in _REFUSAL.findall(path.read_text(encoding="utf-8"))}
    refusals = {_LITERAL_BREAK.sub("", literal).replace("''", "'") for literal in literals}
    assert any("need the old key. Wait until they expire" in refusal for refusal in refusals)
    assert [refusal for refusal in refusals if len(refusal.encode()) > MAX_REFUSAL_BYTES] == []
