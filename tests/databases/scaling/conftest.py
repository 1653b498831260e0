import pytest

from tests.conftest import _or_skip
from tests.databases.scaling.citus import citus_database, sql
from tests.databases.scaling.service import DISTRIBUTE, PARTITION, Service
from tests.support.command_line import caller
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

EFFECTS = "CREATE TABLE effects (tenant text, message_id text)"


@pytest.fixture(scope="module")
def single_server():
    with _or_skip(postgresql_database()) as url:
        yield url.set(drivername=POSTGRESQL_DRIVER)


@pytest.fixture(scope="module")
def cluster():
    with _or_skip(citus_database()) as url:
        yield url


def reset(url):
    sql(url, "DROP SCHEMA IF EXISTS other CASCADE")
    if tables := [name for (name,) in sql(url, "SELECT tablename FROM pg_tables WHERE schemaname = 'public'")]:
        sql(url, f"DROP TABLE {', '.join(tables)} CASCADE")
    sql(url, EFFECTS)
    sql(url, f"ALTER DATABASE {url.database} SET lock_timeout = '60s'")


@pytest.fixture
def plain_url(single_server):
    reset(single_server)
    return single_server


@pytest.fixture
def citus_url(cluster):
    reset(cluster)
    sql(cluster, "SELECT create_distributed_table('effects', 'tenant', shard_count => 4)")
    return cluster


@pytest.fixture(params=[PARTITION, DISTRIBUTE], ids=["partition", "citus"])
def layout(request):
    """The `table` option of the spec."""
    return request.param


@pytest.fixture
def url(request, layout):
    return request.getfixturevalue("plain_url" if layout == PARTITION else "citus_url")


@pytest.fixture
def connect():
    services = []

    def start(url, table):
        services.append(Service(url, table))
        return services[-1]

    yield start
    for service in services:
        service.engine.dispose()


@pytest.fixture
def command(monkeypatch, capsys):
    call = caller(monkeypatch, capsys)

    def run(service, *arguments, code=0):
        result = call(service.package, service.url, *arguments, "--json")
        assert result.code == code, result.out + result.err
        return result.data

    return run
