"""Test benches: each driver on the stand-in server, and a real server if one is configured."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import cache, partial
from importlib import import_module
from types import ModuleType

import pytest
from sqlalchemy import Engine, create_engine, text
from sqlalchemy.pool import QueuePool

from tests.conftest import missing
from tests.databases.sql_server import scriptdom
from tests.databases.sql_server.application import EVERY_OPTION, Application
from tests.databases.sql_server.deliveries import PROCEDURES, SPEC, Bench
from tests.databases.sql_server.stand_in import DRIVERS, running
from tests.support.generated import generated
from tests.support.servers import NoServer, mssql_database

_TABLES = (
    "CREATE TABLE credits (id INT IDENTITY PRIMARY KEY, message VARCHAR(40) NOT NULL)",
    "CREATE TABLE orders (id INT IDENTITY PRIMARY KEY, number VARCHAR(60) NOT NULL,"
    " CONSTRAINT uq_orders_number UNIQUE (number))",
)
_WHERE = ("credits WHERE message", "inbox WHERE message_id")

# Its own pool would keep the connections that SQLAlchemy closes. This must precede the process's first connection.
with suppress(ImportError):
    import_module("pyodbc").pooling = False


@pytest.fixture(scope="session")
def stand_in(tmp_path_factory):
    with running(tmp_path_factory.mktemp("sql_server")) as server:
        yield server


@pytest.fixture(params=DRIVERS)
def driver(request):
    return request.param


@pytest.fixture
def new_bench(stand_in):
    """Return a function that creates a bench with a new database on the stand-in."""
    benches = []

    def create(driver, package=None):
        package = package or generated(SPEC)
        database = stand_in.create_database(package.models.Base.metadata.tables.values())
        (key,) = (index for index in package.models.Marker.__table__.indexes if index.unique)
        database.configure(key_name=key.name, procedures=PROCEDURES)
        database.query("CREATE TABLE credits (id INTEGER PRIMARY KEY AUTOINCREMENT, message)")
        database.query("CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, number UNIQUE)")
        # Different tables have different ids, as they do on a server that is in use.
        database.query("INSERT INTO sqlite_sequence VALUES ('credits', 100000), ('orders', 200000)")
        url = stand_in.url(driver, database)

        def count(message):
            return tuple(len(database.query(f"SELECT 1 FROM {where} = ?", message)) for where in _WHERE)

        connect = partial(create_engine, url, pool_size=1, max_overflow=0)
        clear = partial(database.query, "DELETE FROM orders")
        benches.append(Bench(package, connect, count, clear, begins_by_itself=driver != "pymssql", database=database))
        return benches[-1]

    yield create
    for bench in benches:
        for engine in bench.engines:
            engine.dispose()


@pytest.fixture
def scripted(new_bench, driver):
    """Return a bench on the stand-in, for each driver."""
    return new_bench(driver)


@contextmanager
def live(package: ModuleType) -> Iterator[Bench]:
    """Create a bench on the real server with its URL's driver, or raise NoServer."""
    with mssql_database() as url:
        owner = create_engine(url, isolation_level="AUTOCOMMIT")
        package.models.Base.metadata.create_all(owner)
        with owner.connect() as connection:
            for statement in (*_TABLES, *(f"CREATE PROCEDURE {name} AS {body}" for name, body in PROCEDURES.items())):
                connection.exec_driver_sql(statement)

        def count(message: str) -> tuple[int, int]:
            with owner.connect() as connection:
                queries = (f"SELECT COUNT(*) FROM {where} = :message" for where in _WHERE)
                credits, markers = (int(connection.scalar(text(query), {"message": message}) or 0) for query in queries)
            return credits, markers

        def connect() -> Engine:
            return create_engine(url, poolclass=QueuePool, pool_size=1, max_overflow=0)

        def clear() -> None:
            with owner.connect() as connection:
                connection.exec_driver_sql("DELETE FROM orders")

        yield Bench(package, connect, count, clear, begins_by_itself=url.get_driver_name() != "pymssql")
        owner.dispose()


@pytest.fixture(scope="session")
def open_live() -> Iterator[Callable[..., Bench]]:
    """Provide a function that opens a package's shared bench on the real server. Tests use distinct message ids."""
    with ExitStack() as stack:
        yield cache(lambda package=None: stack.enter_context(live(package or generated(SPEC))))


@pytest.fixture
def bench_package() -> ModuleType:
    """Return the package of `bench`. A test module can override this fixture."""
    return generated(SPEC)


@pytest.fixture(params=[*DRIVERS, "server"])
def bench(request: pytest.FixtureRequest, open_live: Callable[..., Bench], new_bench, bench_package) -> Iterator[Bench]:
    """Return a bench for each driver on the stand-in, and for a real server."""
    try:
        made = open_live(bench_package) if request.param == "server" else new_bench(request.param, bench_package)
    except NoServer as error:
        missing(str(error))
    made.clear()
    yield made
    while made.engines:
        made.engines.pop().dispose()


@pytest.fixture
def app(new_bench, driver, monkeypatch, capsys):
    return Application(new_bench(driver, generated(EVERY_OPTION)), monkeypatch, capsys)


@pytest.fixture(scope="session")
def syntax_errors():
    """Return a function that lists ScriptDom's errors for a script."""
    pytest.importorskip("pythonnet")
    if not scriptdom.LIBRARY.exists():
        missing("ScriptDom is not installed: run .ci/scriptdom")
    parser = scriptdom.Parser()
    with parser.process:
        yield parser.errors
        parser.process.kill()
