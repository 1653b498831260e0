"""On a database that the spec does not list, only the first revision's upgrade logs a warning."""

import pytest
from sqlalchemy import create_engine, inspect
from sqlalchemy.pool import NullPool

from tests.support.alembic_projects import alembic
from tests.support.trees import generate

WARNING = "This revision creates no inbox: the spec's `dialects` lacked sqlite."
SPEC = "inbox: orders\nconsumers: [credit]\n"


def run(root, url, command):
    result = alembic(root, command, env={"DATABASE_URL": url})
    assert result.status == 0, result.stderr
    return result


@pytest.mark.parametrize(
    ("dialects", "options"),
    [
        ("postgresql", "runtime: none"),
        ("postgresql, mysql", "runtime: none"),
        ("postgresql", "runtime: copy"),
        ("postgresql, mysql", "runtime: copy"),
    ],
)
def test_warns_once_and_adding_the_dialect_creates_the_table(tmp_path, dialects, options):
    url = f"sqlite:///{tmp_path / 'shop.db'}"
    engine = create_engine(url, poolclass=NullPool)
    generate(f"{SPEC}dialects: [{dialects}]\n{options}\n".encode(), "orders.yaml", tmp_path)
    assert run(tmp_path, url, "upgrade head").stderr.count(WARNING) == 1
    assert inspect(engine).get_table_names() == ["alembic_version"]
    assert "`dialects`" not in run(tmp_path, url, "downgrade head:base --sql").stderr
    assert "`dialects`" not in run(tmp_path, "postgresql://", "upgrade head --sql").stderr

    generate(f"{SPEC}dialects: [{dialects}, sqlite]\n{options}\n".encode(), "orders.yaml", tmp_path)
    assert "`dialects`" not in run(tmp_path, url, "upgrade head").stderr
    assert inspect(engine).has_table("inbox")


def test_script_of_two_revisions_warns_once_and_stays_valid(tmp_path):
    for edit in ("", "extra_columns: {event_type: string(100)}\n"):
        generate(f"{SPEC}runtime: none\ndialects: [postgresql]\n{edit}".encode(), "orders.yaml", tmp_path)
    result = run(tmp_path, "sqlite://", "upgrade head --sql")
    assert result.stderr.count(WARNING) == 1
    with create_engine("sqlite://", poolclass=NullPool).connect() as connection:
        connection.connection.executescript(result.stdout)
        assert inspect(connection).get_table_names() == ["alembic_version"]
