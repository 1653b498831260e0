"""Each change under a replica of the old release and one of the new: nothing twice, nothing lost.

On few rows here; `python -m tests.databases.migrations.stress` has many, twice the replicas, and the downgrades.
"""

from pathlib import Path

import pytest

from inboxgen.model import MYSQL_DIALECTS
from tests.conftest import missing
from tests.databases.migrations.cases import CASES
from tests.databases.migrations.databases import database
from tests.databases.migrations.repositories import repository
from tests.databases.migrations.upgrade import deploy
from tests.support.servers import NoServer

ROWS = 400
PAUSE = 0.1  # seconds between two moments; the stress run has longer ones, and so more messages
# Each change runs where its DDL is most likely to disturb writers. Unless it is listed here, that is PostgreSQL.
ENGINES = {
    "add_key_column_to_alternate_key": ["mariadb"],
    "ascii_to_string": ["mariadb"],
    "index_to_alternate_key": ["mysql", "sqlite"],
    "remove_key_column": ["mysql", "postgresql"],
    "rename_column": ["sqlite"],
    "rename_dedup_key": ["mariadb"],
    "rename_table": ["mysql"],
    "rename_table_with_alternate_key": ["mariadb"],
    "string_to_ascii": ["mysql"],
    "widen_key": ["mariadb"],
    "widen_key_by_a_byte": ["mysql"],
}
PAIRS = [(name, engine) for name in CASES for engine in ENGINES.get(name, ["postgresql"])]


@pytest.mark.parametrize(("name", "engine"), PAIRS, ids=str)
def test_concurrent_writers_apply_each_message_once(name: str, engine: str, tmp_path: Path) -> None:
    case = CASES[name]
    releases = repository(name)
    try:
        with database(engine, tmp_path) as where:
            result = deploy(case, releases, where, ROWS, PAUSE)
            print(result.row())
            assert not result.twice
            assert not result.lost
            assert not result.sum.unfinished
            assert result.sum.processed
            # On other databases, a revision may time out on its lock and be rerun.
            assert not (result.again and engine in MYSQL_DIALECTS)
    except NoServer as error:
        missing(str(error))
