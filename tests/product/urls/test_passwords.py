"""Every place that takes a URL names the cause of a failure, and prints no part of the password."""

import inspect
import re
import socket
import subprocess
import sys
from functools import cache
from itertools import cycle
from urllib.parse import unquote, urlsplit
from uuid import uuid4

import pytest
import sqlalchemy
from sqlalchemy import make_url

from inboxgen.runtime.engines.urls import UnusableURL, checked_url, may_expose_password
from inboxgen.runtime.worker.split_password import hide_split_password
from tests.brokers.transport import rabbitmq, redis
from tests.conftest import missing
from tests.product.urls.programs import LOOPBACK, run
from tests.support.repositories import Repository, execute

# Every part of every password contains this.
SECRET = "zq7"

SPEC = "inbox: orders\ndialects: [postgresql, mariadb, sqlite]\nconsumers: [credit]\nretention: 30d\n"
OUTBOX = "messages: {Credited: {amount: int}}\noutbox: {publishes: {Credited: {to: credits}}}\n"
PROJECTS = {
    "standalone": "runtime: none",
    "async standalone": "runtime: none\napi: async",
    "pika": OUTBOX + "broker: {kind: rabbitmq, client: pika}",
    "async aio-pika": OUTBOX + "api: async\nbroker: {kind: rabbitmq, client: faststream}",
    "async nats": "api: async\nbroker: {kind: nats, client: nats-py}",
    "async redis": "api: async\nbroker: {kind: redis, client: faststream}",
}

VERIFY = "inboxgen verify --url $URL"
ADOPT = "inboxgen adopt --table seen --url $URL"
ALEMBIC = "DATABASE_URL=$URL alembic upgrade head"
PYTEST = "ORDERS_INBOX_TEST_URL=$URL pytest -qx --tb=long --showlocals --assert=plain -k 'not SQLite'"
STATS = "orders_inbox stats --url $URL"
WORKER = "BROKER_URL=$URL orders_inbox run credit --url {sqlite}"
RELAY = "orders_inbox relay --broker $URL --url {sqlite}"

# A place is a project and a command line. A fault is a URL and a pattern for its cause.
SYNC_PLACES = [("standalone", ALEMBIC), ("standalone", PYTEST), ("pika", PYTEST), ("pika", STATS)]
ASYNC_PLACES = [
    ("async standalone", ALEMBIC),
    ("async standalone", PYTEST),
    ("async aio-pika", PYTEST),
    ("async aio-pika", STATS),
]
OWN_PLACES = [("standalone", VERIFY), ("standalone", ADOPT)]
STANDALONE_TESTS = [("standalone", PYTEST), ("async standalone", PYTEST)]
MIGRATIONS = [("standalone", ALEMBIC), ("async standalone", ALEMBIC)]
RUNTIME_PLACES = [(project, line) for project in ("pika", "async aio-pika") for line in (PYTEST, STATS)]
RABBITMQ_PLACES = [(project, line) for project in ("pika", "async aio-pika") for line in (WORKER, RELAY)]
REFUSED = "refused|Connect call failed"
STRAY = "stray @ or password setting.*%40.*%3D"
WITHHELD = "error could show its password.*%40.*%3D"

# Every program rejects these before connecting, because the driver's error could quote the password.
MISPLACED_PASSWORDS = [
    "postgresql+{postgresql_driver}://{closed}/shop;Pwd=zq7",
    "postgresql+{postgresql_driver}://{closed}/shop?sslmode=disable?password=zq7",
    "postgresql+{postgresql_driver}://{closed}/shop?user=a@b&password=zq7",
    "postgresql+psycopg://app@{closed}/shop?channel_binding=prefer?password=zq7",
    "mariadb+{mariadb_driver}://{mariadb}/shop?user=app;passwd=zq7",
]


def broker_faults(scheme, fix="%2F"):
    return [
        (scheme + "://app:zq7a@zq7b@{closed}", REFUSED),  # These clients accept an unescaped @.
        (scheme + "://app:zq7a/zq7b@{closed}", fix),
    ]


TABLE = [
    (
        SYNC_PLACES + ASYNC_PLACES + OWN_PLACES,
        [
            ("postgres+{postgresql_driver}://app:zq7@{closed}/shop", REFUSED),
            ("mariadb+{mariadb_driver}://app:zq7@{mariadb}/shop", "Access denied"),
            ("postgresql+{postgresql_driver}://app:zq7a@zq7b@{closed}/shop", "%40"),
        ],
    ),
    (
        SYNC_PLACES,
        [
            ("postgres://app:zq7@{closed}/shop", REFUSED),
            ("postgresql+psycopg://app:zq7/shop", "not of the form|malformed"),
            ("postgresql//app:zq7@{closed}/shop", "not of the form|malformed"),
            ("postgresql+psycopg3://app:zq7@{closed}/shop", "psycopg3"),
            ("postgresql+asyncpg://app:zq7@{closed}/shop", "synchronous driver"),
        ],
    ),
    # Every place has the same check, to which a direct test gives each of these URLs. So a place needs only one.
    *(
        ([place], [(url, WITHHELD if place in STANDALONE_TESTS else STRAY)])
        for place, url in zip(STANDALONE_TESTS + MIGRATIONS + RUNTIME_PLACES + OWN_PLACES, cycle(MISPLACED_PASSWORDS))
    ),
    (STANDALONE_TESTS, [("postgresql+{postgresql_driver}://{one_connection}", "too many connections")]),
    (OWN_PLACES, [("postgresql://app:zq7a@{closed}/zq7b@db", "%40")]),
    (RABBITMQ_PLACES, [*broker_faults("amqp"), ("amqp://app:zq7@{rabbitmq}", "ACCESS_REFUSED")]),
    ([("async nats", WORKER)], [*broker_faults("nats", "connection: own"), ("nats://app:zq7a,zq7b@{closed}", "NATS")]),
    (
        [("async redis", WORKER)],
        [("rediss://{closed},password=zq7,ssl=True", "must have the form"), ("redis://app:zq7", "must have the form")],
    ),
    ([("async redis", WORKER)], [*broker_faults("redis"), ("redis://app:zq7@{redis}", "invalid username-password")]),
    (
        [
            ("standalone", f"inboxgen {words}")
            for words in ("verify $URL", "lint $URL", "init $URL", "--url=$URL verify")
        ],
        [("postgresql://app:zq7a@zq7b@{closed}/shop", "--url")],
    ),
    (
        [
            ("standalone", "alembic -x $URL upgrade head"),
            ("pika", "orders_inbox stats $URL"),
            ("pika", "orders_inbox --url $URL stats"),
            ("pika", "orders_inbox --url=$URL stats"),
            ("pika", "orders_inbox stats --sessions $URL"),
            ("pika", "orders_inbox run $URL"),
            ("pika", "orders_inbox relay $URL"),
        ],
        [
            (
                r"postgresql://app:zq7a@zq7b\ =zq7c@{closed}/shop?password=zq7d",
                "belongs in|-x url=|import --sessions",
            )
        ],
    ),
]
CASES = [(*place, *fault) for places, faults in TABLE for place in places for fault in faults]


@pytest.fixture(scope="module")
def folder_of(tmp_path_factory):
    @cache
    def generate(project):
        folder = tmp_path_factory.mktemp("urls")
        answer = Repository(folder).new(SPEC + PROJECTS[project], "--init-alembic")
        assert answer.code == 0, answer.output
        code, output = run(folder, ALEMBIC, "sqlite:///shop.db")
        assert code == 0, output
        return folder

    return generate


@pytest.fixture
def closed():
    """Provide an address that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind((LOOPBACK, 0))
        yield f"{LOOPBACK}:{reserved.getsockname()[1]}"


@pytest.fixture
def one_connection(postgresql_url):
    """Provide the URL of a PostgreSQL user whose second connection fails."""
    admin = postgresql_url.set(drivername="postgresql+psycopg")
    user = f"inboxgen_{uuid4().hex[:8]}"
    execute(admin, f"CREATE USER {user} PASSWORD '{SECRET}' CONNECTION LIMIT 1")
    yield postgresql_url.set(username=user, password=SECRET)
    execute(admin, f"DROP USER {user}")


def server_for(url, request):
    """Return the host of the test server that a URL of the table names, and the value of its placeholder."""
    if "{one_connection}" in url:
        server = request.getfixturevalue("one_connection")
        return server.host, {"one_connection": server.render_as_string(hide_password=False).partition("://")[2]}
    if "{mariadb}" in url:
        server = request.getfixturevalue("mariadb_url")
        return server.host, {"mariadb": f"{server.host}:{server.port or 3306}"}
    for name, broker_url, default_port in (("rabbitmq", rabbitmq.URL, 5672), ("redis", redis.URL, 6379)):
        if f"{{{name}}}" in url:
            parts = urlsplit(broker_url)
            host, port = parts.hostname, parts.port or default_port
            try:
                socket.create_connection((host, port), timeout=5).close()
            except OSError as error:
                missing(f"no {name} at {host}:{port}: {error}")
            return host, {name: f"{host}:{port}"}
    return LOOPBACK, {}


def assert_reported(result, cause):
    code, output = result
    assert code != 0, output
    assert SECRET not in output, output
    assert re.search(cause, output), output


@pytest.mark.parametrize(("project", "line", "url", "cause"), CASES)
def test_failure_names_its_cause_without_the_password(project, line, url, cause, folder_of, closed, request):
    is_async = project.startswith("async")
    host, addresses = server_for(url, request)
    url = url.format(
        closed=closed,
        postgresql_driver="asyncpg" if is_async else "psycopg",
        mariadb_driver="aiomysql" if is_async else "pymysql",
        **addresses,
    )
    line = line.format(sqlite="sqlite+aiosqlite:///shop.db" if is_async else "sqlite:///shop.db")
    assert_reported(run(folder_of(project), line, url, host), cause)


@pytest.mark.parametrize("project", ["standalone", "async standalone"])
def test_generated_test_hides_the_password_until_it_passes(project, folder_of, postgresql_url):
    password = postgresql_url.password or SECRET
    scheme = "postgres+asyncpg" if project.startswith("async") else "postgres"
    url = postgresql_url.set(drivername=scheme, password=password).render_as_string(hide_password=False)
    assert_reported(run(folder_of(project), PYTEST, url, postgresql_url.host), "does not exist")
    for line in (ALEMBIC, PYTEST):
        code, output = run(folder_of(project), line, url, postgresql_url.host)
        assert code == 0, output


def test_percent_sign_in_alembic_ini(folder_of, closed):
    folder = folder_of("standalone")
    settings = (folder / "alembic.ini").read_text()
    for escape, cause in (("%40", "as %%"), ("%%40", REFUSED)):
        setting = f"sqlalchemy.url = postgresql+psycopg://app:zq7a{escape}zq7b@{closed}/shop"
        (folder / "other.ini").write_text(re.sub("# sqlalchemy.url = .*", setting, settings))
        assert_reported(run(folder, "alembic -c other.ini upgrade head", ""), cause)


def test_offline_migration_needs_no_usable_password_or_driver(folder_of, closed):
    code, output = run(folder_of("standalone"), f"{ALEMBIC} --sql", f"postgres+asyncpg://app:a@b@{closed}/shop")
    assert (code, "CREATE TABLE" in output) == (0, True)


@pytest.mark.parametrize("line", [WORKER, RELAY])
def test_part_of_a_password_that_became_the_brokers_address(line, folder_of, closed):
    line = line.format(sqlite="sqlite:///shop.db") + " --startup-wait 0.2"
    code, output = run(folder_of("pika"), line, f"amqp://app:zq7a@{closed}/zq7b@{closed}")
    assert_reported((code, output), "%2F")
    assert LOOPBACK not in output


@pytest.mark.parametrize(
    "url", ["amqp://app:p@ss@host/shop", "nats://a:b@host:1,nats://a:b@host:2", "kafka://host:1?sasl.username=a@b"]
)
def test_error_for_another_broker_url_is_unchanged(url):
    assert hide_split_password("host:1 is down", url) == "host:1 is down"


@pytest.mark.parametrize("project", ["standalone", "async standalone"])
def test_generated_files_pass_ruffs_check_for_passwords(project, folder_of):
    command = [sys.executable, "-m", "ruff", "check", "--isolated", "--no-cache", "--select=S105"]
    subprocess.run([*command, "migrations/env.py", "tests"], cwd=folder_of(project), check=True)


@pytest.mark.parametrize("path", ["tests/test_orders_inbox.py", "migrations/env.py"])
def test_generated_files_have_the_same_check_as_the_commands(path, folder_of):
    assert inspect.getsource(may_expose_password) in (folder_of("standalone") / path).read_text()


@pytest.mark.parametrize(
    ("value", "escaped"), [("a;password=b", "a;password%3Db"), ("R&D@eu", "R%26D%40eu")], ids=["setting", "at"]
)
def test_an_odd_url_that_would_connect_must_be_escaped(value, escaped, folder_of, postgresql_url):
    server = postgresql_url.set(drivername="postgresql+psycopg", password=postgresql_url.password or SECRET)
    start = server.render_as_string(hide_password=False) + "?options=-clock_timeout=5s&application_name="
    folder = folder_of("standalone")
    assert_reported(run(folder_of("pika"), STATS, start + value, server.host), STRAY)
    assert_reported(run(folder_of("pika"), STATS, start + escaped, server.host), "does not exist")
    for line, cause in ((ALEMBIC, STRAY), (PYTEST, WITHHELD), (VERIFY, STRAY)):
        assert_reported(run(folder, line, start + value, server.host), cause)
        code, output = run(folder, line, start + escaped, server.host)
        assert code == 0, output


@pytest.mark.parametrize(
    "rest",
    [
        "&password=x",
        ";Pwd=x",
        "?sslmode=disable?password=x",
        "?password=x@y",
        "?user=a@b&password=x",
        "?a=b&user=c;password=x",
    ],
)
def test_misplaced_password_setting_is_rejected(rest):
    with pytest.raises(UnusableURL, match=STRAY):
        checked_url(f"postgresql://host:5432/shop{rest}")


@pytest.mark.parametrize("url", MISPLACED_PASSWORDS)
def test_each_misplaced_password_of_the_table_is_rejected(url):
    url = url.format(postgresql_driver="psycopg", mariadb_driver="pymysql", closed="host:1", mariadb="host:1")
    with pytest.raises(UnusableURL, match=STRAY) as raised:
        checked_url(url)
    assert SECRET not in str(raised.value)


@pytest.mark.parametrize("password", ["p@s", "@s", "p@@s", "p@s:s", "p@s/s", "p@s?s", "p@s=s", "p@/s", "p@s/s?s"])
@pytest.mark.parametrize("address", ["host/shop", "host:5432", "[::1]/shop?sslmode=require", "/shop?host=/run"])
@pytest.mark.combine("password", "address")
def test_unescaped_at_is_rejected(password, address):
    with pytest.raises(UnusableURL, match="%40"):
        checked_url(f"postgresql://app:{password}@{address}")


@pytest.mark.parametrize(
    ("url", "password"),
    [
        ("postgresql://app@server:pw@host/shop", "pw"),
        ("postgresql://app@server@host/shop", None),
        ("postgresql://app:p%40w@host/shop", "p@w"),
        ("postgresql://app:postgres://?@host/shop", "postgres://?"),
        ("postgresql://app:pw@/shop?host=/run/postgresql@16/main", "pw"),
        ("postgresql://app:pw@host/shop?sslrootcert=/opt/homebrew/etc/openssl@3/cert.pem", "pw"),
        ("postgresql://app:pw@@abstract/shop", "pw"),
        ("mssql+pyodbc://app:pw@dsn?App+Name=a@b", "pw"),
        ("sqlite:///C:/a@b@c/shop.db", None),
        ("postgresql://host:5432/shop?user=a%40b&password=x&sslpassword=y", None),
        ("mssql+pyodbc:///?odbc_connect=DSN%3Dshop%3BPWD%3Dx", None),
        ("postgresql:///?dsn=host%3Dh+password%3Dx", None),
        ("postgresql://app:a%20password%3Db@host/shop", "a password=b"),
        ("postgresql://host/shop?password=a@b", None),
        ("postgresql://host/shop?options=-c app.remote=host=h,password=b", None),
        ("postgresql://host/a%3Bpwd%3Db", None),
        ("mysql://host/shop?init_command=SET @a='b;pwd=c'", None),
    ],
)
def test_other_urls_are_unchanged(url, password):
    assert checked_url(url) == url
    assert make_url(url).password == password


@pytest.mark.parametrize(
    ("url", "escaped"),
    [
        ("postgresql://app:pw@host/shop{}eu", "%40"),
        ("postgresql://app:a;pwd{}b@host/shop", "%3D"),
        ("postgresql://app:1/a?password{}b@host/shop", "%3D"),
        ("mssql+pyodbc://app:a&password{}b@dsn", "%3D"),
        ("postgresql://host/shop?user=app&password=a;pwd{}b", "%3D"),
        ("postgresql://host/shop?application_name=a;password{}b", "%3D"),
        ("postgresql://host/shop?sslrootcert=/a,pwd{}b/ca.pem", "%3D"),
        ("mssql+pyodbc://host/shop?driver=d&APP=a;PWD{}b", "%3D"),
        ("sqlite:////data/a,pwd{}b/shop.db", "%3D"),
    ],
)
def test_text_that_looks_like_a_mistake_is_accepted_once_it_is_escaped(url, escaped):
    with pytest.raises(UnusableURL, match=STRAY):
        checked_url(url.format(unquote(escaped)))
    assert checked_url(url.format(escaped)) == url.format(escaped)


@pytest.mark.parametrize(("project", "line"), SYNC_PLACES)
def test_async_fallback_lets_a_sync_inbox_use_an_async_driver(project, line, folder_of, closed):
    result = run(folder_of(project), line, f"postgresql+asyncpg://app:{SECRET}@{closed}/shop?async_fallback=true")
    # SQLAlchemy 2.0 starts to connect, with an implicit event loop that Python 3.14 has removed.
    # 2.1 removed the option, and reports its own error.
    has_option = sqlalchemy.__version__.startswith("2.0.")
    assert_reported(result, "no current event loop" if has_option else "async_fallback|greenlet")
    assert "synchronous driver" not in result[1]
