"""On every path of a claim to PostgreSQL, a second delivery waits for the first, and the effect is applied once."""

import pytest
from sqlalchemy import create_engine

from tests.conftest import _or_skip
from tests.databases.scaling.service import create
from tests.runtime.batches.shop import SPEC
from tests.runtime.consume.claim_paths import PATHS, Rivals
from tests.runtime.consume.conftest import LEVELS
from tests.support import shop
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

PARTITIONED = SPEC.replace(", sqlite, mysql, mariadb", "") + "table: {partition: {by: message_id, count: 3}}\n"

both_endings = pytest.mark.parametrize("first_commits", [True, False], ids=["commit", "rollback"])


@pytest.fixture(scope="module")
def partitioned():
    with _or_skip(postgresql_database()) as url:
        engine = create_engine(url.set(drivername=POSTGRESQL_DRIVER))
        create(engine.url, PARTITIONED)
        shop.metadata.create_all(engine)
        yield engine
        engine.dispose()


@both_endings
@pytest.mark.parametrize(
    ("path", "level"),
    # Each driver's ordinary path runs at every level. Its variants run where a duplicate needs a new snapshot.
    [
        (path, level)
        for path in PATHS
        for level in LEVELS["postgresql"]
        if not path.variant or level == "REPEATABLE READ"
    ],
    ids=str,
)
@pytest.mark.combine("path", "level", "first_commits")
def test_at_each_isolation_level(make_race, monkeypatch, path, level, first_commits):
    engine = make_race("postgresql", level).engine
    Rivals(path, monkeypatch, engine, isolation_level=level).assert_applied_once(first_commits)


@both_endings
@pytest.mark.parametrize("path", [path for path in PATHS if path.is_async], ids=str)
@pytest.mark.combine("path", "first_commits")
def test_on_a_partitioned_table(partitioned, monkeypatch, path, first_commits):
    """tests/databases/scaling has the sync deliveries."""
    Rivals(path, monkeypatch, partitioned, spec=PARTITIONED).assert_applied_once(first_commits)
