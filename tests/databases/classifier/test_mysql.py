"""Classification of real MariaDB and MySQL errors, on every driver, raw and through SQLAlchemy."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import cache

import pytest
from sqlalchemy import URL
from sqlalchemy.exc import IntegrityError

from inboxgen.runtime.claims.classifier import Classifier
from inboxgen.runtime.support.error_causes import is_read_only
from tests.databases.classifier.connections import MYSQL, Connection, connect
from tests.databases.classifier.servers import NO_CONNECTION, deadlock, lock_wait, no_connection

KEY = "uq_inbox_message_id_consumer"
SPOOFS = (KEY, f"x'' for key ''{KEY}", f"''inbox.{KEY}''", "1213", f"(2627) ''{KEY}''")
SCHEMA = (
    "CREATE TABLE parent (id int PRIMARY KEY) ENGINE=InnoDB",
    "CREATE TABLE inbox (id int AUTO_INCREMENT PRIMARY KEY, message_id varchar(200) NOT NULL,"
    " consumer varchar(200) NOT NULL, size int CHECK (size > 0), parent int, other varchar(9),"
    f" UNIQUE KEY {KEY} (message_id, consumer), UNIQUE KEY uq_inbox_other (other),"
    " FOREIGN KEY (parent) REFERENCES parent (id)) ENGINE=InnoDB AUTO_INCREMENT=100",
    f"CREATE TABLE inbox_archive (message_id varchar(200), UNIQUE KEY {KEY}_archive (message_id)) ENGINE=InnoDB",
    f"CREATE TABLE shorter (message_id varchar(200), UNIQUE KEY {KEY[:-1]} (message_id)) ENGINE=InnoDB",
    f"CREATE TABLE longer (message_id varchar(200), UNIQUE KEY x{KEY} (message_id)) ENGINE=InnoDB",
    "CREATE TABLE orders (number varchar(200), UNIQUE KEY uq_orders (number)) ENGINE=InnoDB",
    "INSERT INTO inbox (id, message_id, consumer, other) VALUES (1, 'm', 'c', 'o'), (2, 'm2', 'c', 'o2')",
    "INSERT INTO inbox_archive VALUES ('m')",
    "INSERT INTO shorter VALUES ('m')",
    "INSERT INTO longer VALUES ('m')",
    *(f"INSERT INTO orders VALUES ('{value}')" for value in SPOOFS),
)
NEW = "INSERT INTO inbox (message_id, consumer) VALUES ('new', 'c')"
CASES = {
    "our key": ("INSERT INTO inbox (message_id, consumer) VALUES ('m', 'c')", "UNIQUE_OURS"),
    "other key": ("INSERT INTO inbox (message_id, consumer, other) VALUES ('n', 'c', 'o')", "UNIQUE_OTHER"),
    "primary key": ("INSERT INTO inbox (id, message_id, consumer) VALUES (1, 'n', 'c')", "UNIQUE_OTHER"),
    "not null": ("INSERT INTO inbox (message_id, consumer) VALUES ('n', NULL)", "OTHER"),
    "foreign key": ("INSERT INTO inbox (message_id, consumer, parent) VALUES ('n', 'c', 9)", "OTHER"),
    "check": ("INSERT INTO inbox (message_id, consumer, size) VALUES ('n', 'c', 0)", "OTHER"),
    "our key is a prefix": ("INSERT INTO inbox_archive VALUES ('m')", "UNIQUE_OTHER"),
    "a prefix of our key": ("INSERT INTO shorter VALUES ('m')", "UNIQUE_OTHER"),
    "our key is a suffix": ("INSERT INTO longer VALUES ('m')", "UNIQUE_OTHER"),
    **{f"value {value}": (f"INSERT INTO orders VALUES ('{value}')", "UNIQUE_OTHER") for value in SPOOFS},
    "read only": (NEW, "UNAVAILABLE", "START TRANSACTION READ ONLY"),
    "statement timeout": (
        "SELECT count(*) FROM information_schema.columns a, information_schema.columns b,"
        " information_schema.columns c",
        "UNAVAILABLE",
        "{limit}",
    ),
    "prepared statement gone": ("EXECUTE nothing", "UNAVAILABLE"),
    "no such database": ("SELECT * FROM no_such_database.t", "OTHER"),
    "syntax": ("SELEC", "OTHER"),
}
ABORTED = "The last transaction was aborted due to Zero Downtime Patch. Please retry."
READ_ONLY_ENGINE = "Can't lock file (errno: 165 - Table is read only)"
READ_ONLY_INBOX = ("Table 'inbox' is read only", "Tabelle 'inbox' ist nur lesbar")
# The errors of proxies and of other configurations, which SIGNAL sends through the real driver.
SIGNALED = {
    (9001, "Max connect timeout reached while reaching hostgroup 1 after 10000ms"): "UNAVAILABLE",
    (9501, "Timed-out waiting to acquire database connection"): "UNAVAILABLE",
    (1105, ABORTED): "UNAVAILABLE",
    (1105, "Unknown error"): "OTHER",
    (1105, f"XPATH syntax error: '1105 (HY000): {ABORTED}'"): "OTHER",
    (1644, ABORTED): "OTHER",
    (1015, READ_ONLY_ENGINE): "UNAVAILABLE",
    (1015, "Can't lock file (errno: 22 - Invalid argument)"): "OTHER",
    **{(1036, text): "UNAVAILABLE" for text in READ_ONLY_INBOX},
    (1036, "Table 'inbox_archive' is read only"): "OTHER",
    (1036, "Table 'old_inbox' is read only"): "OTHER",
    (1036, "Table 'old'inbox' is read only"): "OTHER",
    (1644, "Table 'inbox' is read only"): "OTHER",
}
# Translated messages have the names in other positions, followed by more words, but in the same order.
LANGUAGES = ("czech", "french", "german", "hungarian", "japanese", "russian", "slovak", "ukrainian")


# How to set and remove the statement timeout.
LIMITS = {
    "mariadb": ("SET max_statement_time = 0.05", "SET max_statement_time = 0"),
    "mysql": ("SET max_execution_time = 50", "SET max_execution_time = 0"),
}
# The mariadb driver is not supported on MySQL.
PLACES = [
    (server, driver, via)
    for server in LIMITS
    for driver in MYSQL
    for via in ("raw", "sqlalchemy")
    if (server, driver) != ("mysql", "mariadb")
]


@pytest.fixture(scope="module")
def prepared(request: pytest.FixtureRequest) -> Callable[[str], URL]:
    """Provide a database with the test tables on each server."""

    @cache
    def prepare(server: str) -> URL:
        url: URL = request.getfixturevalue(server)
        with connect(url, "pymysql", "raw") as connection:
            for statement in SCHEMA:
                connection.run(statement)
        return url

    return prepare


@pytest.fixture(params=PLACES, ids="-".join)
def place(request: pytest.FixtureRequest) -> tuple[str, str, str]:
    return request.param


@pytest.fixture
def url(place: tuple[str, str, str], prepared: Callable[[str], URL]) -> URL:
    return prepared(place[0])


@pytest.fixture
def how(place: tuple[str, str, str]) -> tuple[str, str]:
    return place[1:]


@pytest.fixture(scope="module")
def classifier(build: Callable[..., Classifier]) -> Classifier:
    return build(("mariadb", "mysql"))


def test_statement_errors_are_classified(
    place: tuple[str, str, str], connection: Connection, classifier: Classifier
) -> None:
    found = {}
    limit, no_limit = LIMITS[place[0]]
    for case, (statement, _, *before) in CASES.items():
        for first in before:
            connection.run(first.format(limit=limit))
        found[case] = classifier.diagnose(connection.fails(statement)).name
        connection.run("ROLLBACK")
        connection.run(no_limit)
    expected = {case: expected for case, (_, expected, *_) in CASES.items()}
    if place[0::2] == ("mysql", "raw"):  # a connection error has the same number, and raw errors have no statement
        expected["no such database"] = "UNAVAILABLE"
    assert found == expected


def test_outages_of_proxies_and_hosted_servers(connection: Connection, classifier: Classifier) -> None:
    errors = {
        (number, text): connection.fails(f"SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = {number}, MESSAGE_TEXT = {text!r}")
        for number, text in SIGNALED
    }
    assert {case: classifier.diagnose(error).name for case, error in errors.items()} == SIGNALED
    read_only = [text for (_, text), error in errors.items() if is_read_only(classifier, error)]
    assert read_only == [READ_ONLY_ENGINE, *READ_ONLY_INBOX]


def test_duplicate_key_is_recognized_in_every_language(connection: Connection, classifier: Classifier) -> None:
    found = {}
    for language in LANGUAGES:
        connection.run(f"SET lc_messages = '{_locale(language)}'")
        ours = connection.fails("INSERT INTO inbox (message_id, consumer) VALUES ('m', 'c')")
        other = connection.fails(f"INSERT INTO orders VALUES ('x'' for key ''{KEY}')")
        found[language] = (classifier.diagnose(ours).name, classifier.diagnose(other).name)
    assert found == dict.fromkeys(LANGUAGES, ("UNIQUE_OURS", "UNIQUE_OTHER"))


def _locale(language: str) -> str:
    locales = ("cs_CZ", "fr_FR", "de_DE", "hu_HU", "ja_JP", "ru_RU", "sk_SK", "uk_UA")
    return dict(zip(LANGUAGES, locales, strict=True))[language]


def test_deadlock_is_retried(url: URL, how: tuple[str, str], connection: Connection, classifier: Classifier) -> None:
    with connect(url, *how) as other:
        victim = deadlock(connection, other)
    assert victim is not None
    assert classifier.diagnose(victim).name == "RETRY"


@pytest.mark.parametrize("place", [place for place in PLACES if place[0] == "mariadb"], ids="-".join, indirect=True)
def test_serialization_failure_is_retried(
    url: URL, how: tuple[str, str], connection: Connection, classifier: Classifier
) -> None:
    connection.run("SET innodb_snapshot_isolation = ON")
    connection.run("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
    connection.run("BEGIN")
    connection.run("SELECT count(*) FROM inbox")
    with connect(url, *how) as other:
        other.run("UPDATE inbox SET size = ifnull(size, 0) + 1 WHERE id = 1")
    error = connection.fails("UPDATE inbox SET size = ifnull(size, 0) + 1 WHERE id = 1")
    connection.run("ROLLBACK")
    assert classifier.diagnose(error).name == "RETRY"


def test_lock_timeout_is_lock_wait(
    url: URL, how: tuple[str, str], connection: Connection, classifier: Classifier
) -> None:
    connection.run("SET innodb_lock_wait_timeout = 1")  # MySQL's minimum
    with connect(url, *how) as other:
        error = lock_wait(connection, other, NEW)
    assert classifier.diagnose(error).name == "LOCK_WAIT"


def test_killed_connection_is_unavailable(url: URL, connection: Connection, classifier: Classifier) -> None:
    thread = connection.run("SELECT connection_id()")
    with connect(url, "pymysql", "raw") as other:
        other.run(f"KILL CONNECTION {thread}")
    connection.pause()
    assert classifier.diagnose(connection.fails("SELECT 1")).name == "UNAVAILABLE"


def test_connection_killed_during_a_statement_is_unavailable(
    url: URL, connection: Connection, classifier: Classifier
) -> None:
    process = connection.run("SELECT connection_id()")
    with connect(url, "pymysql", "raw") as other, ThreadPoolExecutor(1) as thread:
        error = thread.submit(connection.fails, "SELECT sleep(5)")
        sleeping = f"SELECT 1 FROM information_schema.processlist WHERE id = {process} AND info LIKE '%sleep%'"
        while not other.run(sleeping):
            pass
        other.run(f"KILL CONNECTION {process}")
        assert classifier.diagnose(error.result()).name == "UNAVAILABLE"


def test_missing_object_is_undeployed_only_for_inbox_statements(
    connection: Connection, how: tuple[str, str], build: Callable[..., Classifier], classifier: Classifier
) -> None:
    """Only SQLAlchemy's exception shows which statement failed."""
    waits = "UNDEPLOYED" if how[1] == "sqlalchemy" else "OTHER"
    absent = build(("mariadb",), table="absent")
    for statement in (
        "INSERT INTO `absent` (`message_id`) VALUES (1)",
        "SELECT 1 \nFROM `absent` \nWHERE `absent`.`message_id` = 1 LOCK IN SHARE MODE",
    ):
        error = connection.fails(statement)
        assert (absent.diagnose(error).name, classifier.diagnose(error).name) == (waits, "OTHER")
    assert absent.diagnose(connection.fails("INSERT INTO `absent_too` (`a`) VALUES (1)")).name == "OTHER"
    error = connection.fails("INSERT INTO `inbox` (`state`) VALUES (1)")
    assert classifier.diagnose(error).name == waits


def test_a_duplicate_is_classified_without_reading_a_traceback(classifier: Classifier, monkeypatch) -> None:
    """That would be a fifth of a duplicate's cost."""
    pymysql = pytest.importorskip("pymysql")
    monkeypatch.setattr("inboxgen.runtime.claims.classifier.walk_tb", lambda _: pytest.fail("a traceback was read"))
    error = IntegrityError("INSERT", (), pymysql.IntegrityError(1062, f"Duplicate entry 'm-c' for key '{KEY}'"))
    assert classifier.diagnose(error).name == "UNIQUE_OURS"


@pytest.mark.parametrize("problem", NO_CONNECTION)
def test_connection_failure_is_unavailable(
    url: URL, how: tuple[str, str], problem: str, classifier: Classifier
) -> None:
    assert classifier.diagnose(no_connection(url, how, problem)).name == "UNAVAILABLE"


def test_table_rebuilt_since_the_snapshot_is_retried(url: URL, connection: Connection, classifier: Classifier) -> None:
    connection.run("START TRANSACTION WITH CONSISTENT SNAPSHOT")
    with connect(url, "pymysql", "raw") as other:
        other.run("ALTER TABLE longer FORCE, ALGORITHM=COPY")
    error = connection.fails("SELECT count(*) FROM longer")
    connection.run("ROLLBACK")
    assert classifier.diagnose(error).name == "RETRY"
    assert connection.run("SELECT count(*) FROM longer") == 1
