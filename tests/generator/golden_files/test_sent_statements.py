"""statements.sql lists what a delivery sends, in both packages and modes.

A hold sends some statements beneath SQLAlchemy's events, so PostgreSQL's and SQLite's are recorded on the driver.
"""

import re
import sqlite3
from contextlib import suppress
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from inboxgen.model import Dialect
from inboxgen.spec import load
from inboxgen.targets.sql.statements import runtime_statements
from tests.databases.sql_server.stand_in import running
from tests.generator.golden_files.normalized_sql import normal
from tests.support.generated import SYNC, consume, generated

SPEC = SYNC.replace("mariadb", "mariadb, mssql")
# SQLAlchemy or the driver sends the first two. The claim's comment describes the third.
UNLISTED = re.compile(r"^(BEGIN|IF @@TRANCOUNT = 0 BEGIN)|inboxgen_claim$")
# What each database gets for a new message, and for its duplicate if that is read in the claim's transaction.
SENT = {
    "postgresql": ("declare, claim, close", "declare, claim, find, close"),
    "postgresql without a cursor": ("claim, read id, find own", "claim, find"),
    "sqlite": ("claim, set savepoint, unfinished, files, release savepoint", "claim, find"),
    "mysql": ("storage, claim, find own", "claim, find"),
    "mariadb": ("storage, claim, find own", "claim, find"),
    "mssql": ("find, claim, holds", "find"),
}
SENT_BY_THE_RUNTIMES_CONSUME = SENT | {
    "postgresql": ("declare, claim, close", "declare, claim, seen"),
    "postgresql without a cursor": ("claim, read id, find own", "claim, seen"),
    "mssql": ("claim, holds", "claim, find"),
}
# After a checkpoint, which another test can cause, nextval() gives the transaction an id. A duplicate then seems to
# have written, and needs one more statement.
WITHOUT_SEQUENCE = "ALTER TABLE inbox ALTER id DROP IDENTITY, ALTER id SET DEFAULT random() * 1e15"
PACKAGES = [
    f"runtime: {runtime}\ntransaction: {mode}\n" for runtime in ("none", "copy") for mode in ("managed", "caller")
]


class Recording:
    """A package with its database, which records the statements of each delivery."""

    def __init__(self, spec, url, folder):
        self.package = generated(spec)
        (folder / "spec.yaml").write_text(spec)
        self.inbox = load(folder / "spec.yaml")
        self.key = self.package.MessageKey(message_id=uuid4().hex)
        self.sent = []
        self.engine = self._recording_engine(url)
        if url.get_backend_name() != "mssql":
            self.package.Marker.__table__.create(self.engine)
        if url.get_backend_name() == "postgresql":
            with self.engine.begin() as connection:
                connection.exec_driver_sql(WITHOUT_SEQUENCE)
        self.engine.connect().close()

    def _recording_engine(self, url):
        record = self.sent.append

        class Executing:
            def execute(self, sql, *arguments):
                record(sql)
                return super().execute(sql, *arguments)

        class SQLiteCursor(Executing, sqlite3.Cursor):
            pass

        class SQLiteConnection(sqlite3.Connection):
            def cursor(self):
                return super().cursor(SQLiteCursor)

            def execute(self, sql):
                return self.cursor().execute(sql)

        if url.get_backend_name() == "sqlite":
            # A new connection is asked whether it has a file, which is no part of a delivery.
            return sa.create_engine(url, connect_args={"factory": SQLiteConnection})
        if url.get_backend_name() == "postgresql":
            cursor = type("Cursor", (Executing, pytest.importorskip("psycopg2.extensions").cursor), {})
            url = url.set(drivername="postgresql+psycopg2")
            return sa.create_engine(url, poolclass=sa.NullPool, connect_args={"cursor_factory": cursor})
        engine = sa.create_engine(url, poolclass=sa.NullPool)
        sa.event.listen(engine, "before_cursor_execute", lambda *call: record(call[2]))
        return engine

    def deliver(self, work=lambda session: None):
        self.sent.clear()
        sessions = sessionmaker(self.engine)
        if self.inbox.caller_transaction:
            with sessions.begin() as session:
                if self.package.claim_credit(session, self.key):
                    work(session)
        else:
            consume(self.package, sessions, "credit", self.key, {}, lambda session, _: work(session))

    def assert_sent(self, names):
        listed = runtime_statements(self.inbox, Dialect(self.engine.name))
        sent = [sql for sql in statements_in(self.sent) if not UNLISTED.search(sql)]
        assert sent == statements_in(listed[name] for name in names.split(", "))


def statements_in(texts):
    return [sql.replace("FOR SHARE", "LOCK IN SHARE MODE") for text in texts for sql in normal(text).split("; ")]


@pytest.fixture(params=PACKAGES, ids=lambda lines: "-".join(lines.split()[1::2]))
def recording(request, database, url, tmp_path):
    cursor = "hold_cursor: false\n" if database.endswith("without a cursor") else ""
    return Recording(SPEC + request.param + cursor, url, tmp_path)


@pytest.fixture
def url(request, database, tmp_path):
    if database == "mssql":
        pytest.importorskip("pymssql")
        with running(tmp_path) as server:
            table = generated(SPEC).Marker.__table__
            (key,) = table.indexes
            created = server.create_database([table])
            created.configure(key_name=key.name)
            yield server.url("pymssql", created)
    else:
        yield request.getfixturevalue(f"{database.split()[0]}_url")


@pytest.mark.combine("database", "recording")
@pytest.mark.tier("slow")
@pytest.mark.parametrize("database", SENT)
def test_a_message_and_its_duplicate_send_the_listed_statements(recording, database):
    inbox = recording.inbox
    for names in (SENT if inbox.standalone or inbox.caller_transaction else SENT_BY_THE_RUNTIMES_CONSUME)[database]:
        recording.deliver()
        recording.assert_sent(names)


@pytest.mark.tier("slow")
@pytest.mark.parametrize("database", ["mariadb"])
def test_an_escaped_marker_is_deleted_by_the_listed_statements(recording):
    def commit_and_fail(session):
        session.connection().connection.dbapi_connection.commit()
        raise LookupError

    with suppress(recording.package.AtomicityError):
        recording.deliver(commit_and_fail)
    recording.assert_sent("storage, claim, find own, delete own")


@pytest.mark.tier("slow")
@pytest.mark.parametrize("database", ["postgresql"])
def test_a_duplicate_after_a_write_is_proven_by_the_listed_statement(url, tmp_path):
    recording = Recording(f"{SPEC}runtime: none\ntransaction: caller\n", url, tmp_path)
    recording.deliver()
    with sessionmaker(recording.engine).begin() as session:
        assert recording.package.claim_email(session, recording.key)
        recording.sent.clear()
        assert not recording.package.claim_credit(session, recording.key)
    recording.assert_sent("claim, find, prove, close")


@pytest.mark.tier("slow")
@pytest.mark.parametrize("database", ["mssql"])
def test_a_duplicate_with_a_write_is_checked_by_the_listed_statement(url, tmp_path):
    recording = Recording(f"{SPEC}runtime: none\ntransaction: caller\n", url, tmp_path)
    recording.deliver()
    with sessionmaker(recording.engine).begin() as session:
        assert not recording.package.claim_credit(session, recording.key)
        session.execute(sa.delete(recording.package.Marker.__table__))
        recording.sent.clear()
    recording.assert_sent("depth")
