"""On MySQL, MariaDB and SQLite, a batch is claimed in chunks, and still has the result of single claims."""

import logging
import random
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from threading import Barrier
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session

from tests.conftest import missing
from tests.runtime.caller.application import RACE_TIMEOUT, Application, Rejected, Setting
from tests.runtime.caller.batches import BATCH, ODD_IDS, claim, level_for
from tests.runtime.caller.conftest import connect, drivers_of
from tests.runtime.guards.table_faults import TABLE_FAULTS
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer

SPEC = """\
inbox: orders
runtime: none
transaction: caller
dialects: [mysql, mariadb, sqlite]
key: {shop: bigint, message_id: string(20)}
extra_columns: {kind: string(20)}
consumers: {credit: {batch: whole}}
"""
INNODB = ["mysql", "mariadb"]
SINGLE_CLAIMS, BATCH_CLAIM = "single claims", "batch"


class Inbox:
    def __init__(self, package, engine):
        self.package = package
        self.engine = engine.execution_options(**level_for(engine.name))

    def execute(self, *statements):
        with self.engine.begin() as connection:
            for statement in statements:
                connection.exec_driver_sql(statement)

    def claim(self, session, ids, way=BATCH_CLAIM):
        pairs = [(self.package.MessageKey(shop=1, message_id=name, kind=f"{name}é"), name) for name in ids]
        if way == SINGLE_CLAIMS:
            return [name for key, name in pairs if self.package.claim_credit(session, key)]
        with self.package.claim_credit_batch(session, pairs) as new:
            return new

    def deliver(self, ids, way=BATCH_CLAIM):
        with Session(self.engine) as session, session.begin():
            return self.claim(session, ids, way)

    def markers(self):
        with self.engine.connect() as connection:
            return connection.exec_driver_sql("SELECT message_id, kind FROM inbox ORDER BY message_id").all()

    def result_of(self, ids, way):
        """Return the new ids or the error, with the markers. Then delete all markers but "b"."""
        try:
            outcome = self.deliver(ids, way)
        except (sa.exc.DBAPIError, self.package.RefusedWithoutMarker, self.package.AtomicityError) as error:
            outcome = (type(error), str(getattr(error, "orig", "")))
        markers = self.markers()
        self.execute("DELETE FROM inbox WHERE message_id <> 'b'")
        return outcome, markers


@pytest.fixture(params=[*INNODB, "sqlite"])
def inbox(request, tmp_path):
    package = generated(SPEC)
    try:
        with database(request.param, package, tmp_path, "wal") as engine:
            yield Inbox(package, engine)
    except NoServer as error:
        missing(str(error))


@pytest.fixture(params=drivers_of("sqlite", *INNODB))
def app(request, observers, monkeypatch):
    runtime = "copy" if "async" in request.param else "none"
    return Application(*connect(request.param, observers, monkeypatch), spec=f"{BATCH}runtime: {runtime}\n")


def record_statements(engine):
    statements = []
    sa.event.listen(engine, "before_cursor_execute", lambda *call: statements.append(call[2]))
    return statements


def test_each_chunk_has_a_few_statements_and_no_warning(app, caplog):
    """Some drivers report the server's warnings, and each skipped duplicate is one."""
    ids = [*ODD_IDS, *map(str, range(190))]
    caplog.set_level(logging.WARNING)
    with app.session(**level_for(app.database)) as session, warnings.catch_warnings():
        warnings.simplefilter("error")
        statements = record_statements(session.bind)
        if "mysqlconnector" in app.url.drivername:
            sa.event.listen(session.bind, "checkout", lambda driver, *_: setattr(driver, "raise_on_warnings", True))
        for batch, new in ((ids[::3], range(67)), (ids, [n for n in range(200) if n % 3]), (ids, [])):
            with session.begin():
                session.connection()
                statements.clear()
                assert claim(app, session, batch) == list(new)
                assert len(statements) <= 11
    assert not caplog.records


@pytest.mark.parametrize("inbox", INNODB, indirect=True)
def test_one_plain_query_reads_only_a_chunks_own_markers_at_read_committed(inbox):
    inbox.deliver(map(str, range(1000)))
    engine = inbox.engine.execution_options(isolation_level="READ COMMITTED")
    statements = record_statements(engine)
    with Session(engine) as session, session.begin():

        def rows_read():
            return sum(int(count) for _, count in session.execute(sa.text("SHOW STATUS LIKE 'Handler_read%'")))

        assert inbox.claim(session, "ab") == [*"ab"]
        first, second = rows_read(), rows_read()  # The server can count the rows of SHOW STATUS too.
        statements.clear()
        assert inbox.claim(session, "12c") == ["c"]
        (lookup,) = (sql for sql in statements if "FROM `inbox`" in sql)
        assert rows_read() - second - (second - first) < 100
    assert (lookup.count("SELECT"), "SHARE" in lookup) == (1, False)


@pytest.mark.parametrize("inbox", ["sqlite"], indirect=True)
def test_sqlite_searches_for_each_whole_key_of_a_chunk(inbox):
    inbox.deliver("b")
    calls = []
    sa.event.listen(inbox.engine, "before_cursor_execute", lambda *call: calls.append(call[2:4]))
    assert inbox.deliver("abc") == [*"ac"]
    ((lookup, parameters),) = (call for call in calls if call[0].startswith("SELECT"))
    with inbox.engine.connect() as connection:
        plan = connection.exec_driver_sql(f"EXPLAIN QUERY PLAN {lookup}", parameters).scalars("detail").all()
    reads = [step for step in plan if " inbox" in step]
    assert reads and all(step.startswith("SEARCH") and "message_id=?" in step for step in reads)


def test_a_rollback_to_a_savepoint_frees_the_keys(app):
    with app.session(**level_for(app.database)) as session:
        with session.begin():
            with suppress(Rejected), session.begin_nested():
                claim(app, session, "abc")
                raise Rejected
            with session.begin_nested():
                assert claim(app, session, "bcd") == [0, 1, 2]
        assert claim(app, session, "abcd") == [0]


@pytest.mark.parametrize("inbox", ["mysql"], indirect=True)
def test_mysql_claims_each_key_by_itself_at_repeatable_read(inbox):
    """Overlapping chunks would deadlock more often than single claims."""
    inbox.engine = inbox.engine.execution_options(isolation_level="REPEATABLE READ")
    statements = record_statements(inbox.engine)
    assert inbox.deliver("abcd") == [*"abcd"]
    assert sum(statement.startswith("INSERT") for statement in statements) == 4


def test_extra_columns_are_stored_with_their_keys(inbox):
    assert [inbox.deliver("dbf"), inbox.deliver("edcba")] == [[*"dbf"], [*"eca"]]
    assert inbox.markers() == [(name, f"{name}é") for name in "abcdef"]


_TRIGGER = "CREATE TRIGGER t BEFORE INSERT ON inbox FOR EACH ROW "
_ON_C = "CREATE TRIGGER t BEFORE INSERT ON inbox WHEN NEW.message_id = 'ccc' BEGIN {} SELECT RAISE(IGNORE); END"
_COPY = "INSERT INTO inbox (shop, message_id, consumer, received_at) VALUES (1, 'ccc', NEW.consumer, NEW.received_at);"
# For each change to the table: its statement, and whether single claims still succeed.
INNODB_CHANGES = {
    "short key": ("ALTER TABLE inbox MODIFY message_id varchar(2) NOT NULL", False),
    "short extra column": ("ALTER TABLE inbox MODIFY kind varchar(2) CHARACTER SET utf8mb4", False),
    "column without a default": ("ALTER TABLE inbox ADD theirs int NOT NULL", False),
    "check": ("ALTER TABLE inbox ADD CHECK (message_id <> 'ccc')", False),
    "another unique key": (TABLE_FAULTS["foreign unique index on mariadb"][1][0], False),
    "trigger that raises": (TABLE_FAULTS["trigger that says it is our key"][1][0], False),
    "trigger that changes the key": (f"{_TRIGGER} SET NEW.message_id = upper(NEW.message_id)", False),
    "trigger that sets the id": (f"{_TRIGGER} SET NEW.id = 1000 - ascii(NEW.message_id)", True),
    "trigger that sets the time": (f"{_TRIGGER} SET NEW.received_at = from_days(730000 + ascii(NEW.message_id))", True),
    "trigger that sets a column": (f"{_TRIGGER} SET NEW.kind = 'theirs'", True),
    "times in seconds": ("ALTER TABLE inbox MODIFY received_at datetime NOT NULL", True),
}
SQLITE_CHANGES = {
    "trigger that ignores": (_ON_C.format(""), False),
    "trigger that writes the marker": (_ON_C.format(_COPY), False),
    "another unique key": (TABLE_FAULTS["foreign unique index on sqlite"][1][0], False),
}
CHANGES = {**dict.fromkeys(INNODB, INNODB_CHANGES), "sqlite": SQLITE_CHANGES}


@pytest.mark.parametrize(
    ("inbox", "change"), [(on, name) for on in CHANGES for name in CHANGES[on]], indirect=["inbox"]
)
def test_a_changed_table_gives_the_result_of_single_claims(inbox, change):
    statement, succeeds = CHANGES[inbox.engine.name][change]
    inbox.deliver("b")
    inbox.execute(statement)
    for ids in (["a", "ccc", "d"], ["a", "b", "ccc", "d"]):
        expected = inbox.result_of(ids, SINGLE_CLAIMS)
        assert (expected[0] == ["a", "ccc", "d"]) == succeeds
        assert inbox.result_of(ids, BATCH_CLAIM) == expected


@pytest.mark.parametrize("inbox", INNODB, indirect=True)
def test_a_changed_collation_merges_no_keys(inbox):
    inbox.execute("ALTER TABLE inbox CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci")
    assert inbox.deliver("abc") == [*"abc"]
    for ids in ("Abc", "Axy", "xXy"):
        with pytest.raises(inbox.package.RefusedWithoutMarker, match="collation"):
            inbox.deliver(ids)


@pytest.mark.parametrize("inbox", INNODB, indirect=True)
def test_an_escaped_commit_deletes_only_the_new_markers(inbox):
    ids = [f"{number:03}" for number in range(200)]
    inbox.deliver(ids[::2])
    before = inbox.markers()
    pairs = [(inbox.package.MessageKey(shop=1, message_id=name, kind=None), name) for name in ids]
    escaped = pytest.raises(inbox.package.AtomicityError, match="marker has been deleted")
    with escaped, Session(inbox.engine) as session, session.begin(), inbox.package.claim_credit_batch(session, pairs):
        session.connection().connection.driver_connection.commit()
        raise Rejected
    assert inbox.markers() == before


@pytest.mark.parametrize("inbox", ["mariadb"], indirect=True)
def test_the_claim_does_not_open_the_snapshot(inbox):
    Setting.__table__.create(inbox.engine)
    inbox.deliver("b")
    with Session(inbox.engine) as session, session.begin():
        assert inbox.claim(session, "abc") == [*"ac"]
        inbox.execute("INSERT INTO setting VALUES (1)")
        assert session.scalars(sa.select(Setting.id)).all() == [1]


@pytest.mark.parametrize("inbox", INNODB, indirect=True)
def test_a_batch_waits_only_for_its_own_keys(inbox):
    """The table is so small that the server would scan it for an IN list."""
    inbox.deliver("abc")
    with Session(inbox.engine) as other, Session(inbox.engine) as session:
        inbox.claim(other, "xyz")
        session.execute(sa.text("SET innodb_lock_wait_timeout = 1"))
        assert inbox.claim(session, "abcd") == ["d"]
        with pytest.raises(sa.exc.OperationalError, match="Lock wait timeout"):
            inbox.claim(session, "efy")


@pytest.mark.parametrize("inbox", INNODB, indirect=True)
def test_overlapping_batches_and_single_claims_do_not_deadlock(inbox):
    ways = (BATCH_CLAIM, BATCH_CLAIM, BATCH_CLAIM, SINGLE_CLAIMS)
    together = Barrier(len(ways), timeout=RACE_TIMEOUT)

    def work(seed):
        choice, sent, new = random.Random(seed), set(), []
        size = 20 if ways[seed] == SINGLE_CLAIMS else 150
        try:
            for number in range(8):  # Every second round has many duplicates.
                ids = sorted(f"{number // 2}-{item}" for item in choice.sample(range(300), size))
                together.wait()
                new += inbox.deliver(ids, ways[seed])
                sent.update(ids)
        except sa.exc.DBAPIError:
            together.abort()
            raise
        return sent, new

    with ThreadPoolExecutor(len(ways)) as threads:
        sent, new = zip(*threads.map(work, range(len(ways))), strict=True)
    assert sorted(name for names in new for name in names) == sorted(set().union(*sent))


@pytest.mark.parametrize("inbox", INNODB, indirect=True)
def test_a_batch_needs_only_the_privileges_of_single_claims(inbox):
    user, url = f"inboxgen_{uuid4().hex[:8]}", inbox.engine.url
    inbox.execute(f"CREATE USER {user}", f"GRANT INSERT, SELECT ON `{url.database}`.inbox TO {user}")
    try:
        limited = Inbox(
            inbox.package, sa.create_engine(url._replace(username=user, password=None), poolclass=sa.NullPool)
        )
        assert limited.deliver("abc") == [*"abc"]
        statements = record_statements(limited.engine)
        assert limited.deliver("bcd") == ["d"]
        assert sum("INTO" in statement for statement in statements) == 1
    finally:
        inbox.execute(f"DROP USER {user}")
