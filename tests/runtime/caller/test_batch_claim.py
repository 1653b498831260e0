"""`claim_*_batch` gives the results of single claims, and a failure leaves no marker that could commit."""

import asyncio
import re
import sqlite3
from contextlib import closing, suppress
from hashlib import sha256
from uuid import UUID

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_session
from sqlalchemy.orm import Session, sessionmaker

from inboxgen.model import Dialect
from inboxgen.spec import load
from inboxgen.targets.sql.scripts import golden_files
from tests.generator.golden_files.normalized_sql import normal
from tests.runtime.caller.application import Application, Rejected
from tests.runtime.caller.batches import BATCH, ODD_IDS, block, call, claim
from tests.runtime.caller.conftest import connect, drivers_of, on
from tests.runtime.guards.table_faults import TABLE_FAULTS
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.sql_reader import split

ARRAY_DRIVERS = drivers_of("postgresql")


@pytest.fixture(params=["none", "copy"])
def runtime(request):
    return request.param


@pytest.fixture(params=drivers_of("sqlite", "postgresql", "mariadb", "mysql"))
def app(request, observers, monkeypatch, runtime):
    return Application(*connect(request.param, observers, monkeypatch), spec=f"{BATCH}runtime: {runtime}\n")


def sqlite_sessions(package):
    engine = sa.create_engine("sqlite://")
    package.Marker.metadata.create_all(engine)
    return sessionmaker(engine)


def test_only_the_first_copy_of_each_new_message_is_returned(app):
    with app.session() as session:
        with session.begin():
            assert claim(app, session, []) == []
            assert claim(app, session, "zaza") == [0, 1]
        with session.begin():
            assert claim(app, session, ["z", *ODD_IDS, "null"]) == list(range(1, len(ODD_IDS)))
        with session.begin():
            assert claim(app, session, ODD_IDS) == []


def test_a_caught_error_cannot_commit_the_other_markers(app):
    with app.session() as session:
        claim(app, session, "m")
        with pytest.raises(app.package.AtomicityError, match="already claimed"):
            claim(app, session, "amz")
        with suppress(app.package.AtomicityError, sa.exc.PendingRollbackError):
            session.commit()
    with app.session() as session:
        assert claim(app, session, "amz") == [0, 1, 2]


def test_the_savepoint_of_a_failed_block_cannot_be_released(app):
    with app.session() as session:
        savepoint = session.begin_nested()
        with suppress(Rejected), block(app, session, [""]):
            raise Rejected
        with pytest.raises(app.package.AtomicityError):
            savepoint.commit()
        savepoint.rollback()  # SQLAlchemy sends nothing after a failed RELEASE.
        with pytest.raises(app.package.AtomicityError, match="block has failed"):
            session.commit()
    assert app.committed() == set()


@pytest.mark.parametrize("has_failed_flush", [False, True])
def test_rolling_back_an_inner_savepoint_does_not_undo_the_failure(app, has_failed_flush):
    """The markers are outside that savepoint."""
    with app.session() as session:
        with suppress(Rejected, sa.exc.IntegrityError), block(app, session, [""]):
            savepoint = session.begin_nested()
            if has_failed_flush:
                app.insert(session, "twice")
                app.add(session, "twice")
                session.flush()
            raise Rejected
        savepoint.rollback()
        with pytest.raises(app.package.AtomicityError, match="has failed"):
            session.commit()
    assert app.committed() == set()


def test_rollbacks_and_savepoints_still_work(app):
    with app.session() as session:
        with block(app, session, [""]):  # a dry run
            pass
        session.rollback()
        with suppress(Rejected), block(app, session, [""]):
            raise Rejected
        with pytest.raises(app.package.AtomicityError, match="block has failed"):
            session.execute(sa.select(app.package.Marker))
        session.rollback()
        with suppress(sa.exc.IntegrityError), session.begin_nested(), block(app, session, [""]):
            app.insert(session, "twice")
            app.add(session, "twice")
            session.flush()
        with block(app, session, [""]) as new, session.begin_nested():
            app.insert(session, "effect")
        session.commit()
    assert (new, app.committed()) == ([0], {"effect", "credit"})


@on("sqlite")
def test_a_caught_database_error_cannot_commit_the_other_markers(app):
    trigger = "BEFORE INSERT ON inbox WHEN NEW.message_id LIKE 'm%' BEGIN SELECT RAISE(ABORT, 'no'); END"
    with app.session() as session:
        session.execute(sa.text(f"CREATE TEMP TRIGGER reject {trigger}"))
        with pytest.raises(sa.exc.IntegrityError):
            claim(app, session, "amz")
        with pytest.raises(app.package.AtomicityError):
            session.commit()


@pytest.mark.parametrize("app", ARRAY_DRIVERS, indirect=True)
@pytest.mark.parametrize("runtime", ["none"])
def test_postgresql_gets_only_the_two_listed_statements(app, tmp_path):
    (tmp_path / "spec.yaml").write_text(f"{BATCH}runtime: none\n")
    files = golden_files(load(tmp_path / "spec.yaml"))
    (text,) = (file.text for file in files if file.path.endswith("/postgresql/statements.sql"))
    listed = [normal(sql) for sql in split(text, Dialect.POSTGRESQL) if "unnest" in sql]
    with app.session() as session:
        with session.begin():
            claim(app, session, "ac")
        statements = []
        sa.event.listen(session.bind, "before_cursor_execute", lambda *call: statements.append(normal(call[2])))
        assert claim(app, session, "dcba") == [0, 2]
        assert [re.sub(r"\$\d", "?", sql).replace("?[]", "?") for sql in statements] == listed


@on("postgresql")
def test_a_savepoint_contains_a_lock_timeout(app):
    with app.session() as session, app.session() as other:
        claim(app, other, "m")
        with session.begin():
            session.execute(sa.text("SET LOCAL lock_timeout = 1"))
            with pytest.raises(sa.exc.DBAPIError), session.begin_nested():
                claim(app, session, "amz")
            assert claim(app, session, "az") == [0, 1]


def test_markers_are_locked_in_the_order_of_their_stored_values(runtime):
    """Never change this order: during a deployment, two releases would deadlock."""
    spec = "inbox: orders\ndialects: [sqlite]\ntransaction: caller\nconsumers: {credit: {batch: whole}}\n"
    package = generated(f"{spec}key: {{shop: bigint, ref: digest}}\nruntime: {runtime}\n")
    pairs = [(shop, ref) for ref in "éZab" for shop in (10, -1, 9)]
    batch = [(package.MessageKey(shop=shop, ref=ref), 0) for shop, ref in pairs]
    with sqlite_sessions(package).begin() as session, package.claim_credit_batch(session, batch):
        stored = session.execute(sa.text("SELECT shop, ref FROM inbox ORDER BY id")).all()
    assert stored == sorted((shop, sha256(ref.encode()).digest()) for shop, ref in pairs)


def test_uuids_are_locked_in_the_order_of_their_bytes(runtime):
    spec = "inbox: orders\ndialects: [sqlite]\ntransaction: caller\nconsumers: {credit: {batch: whole}}\n"
    package = generated(f"{spec}key: {{message_id: uuid}}\nruntime: {runtime}\n")
    ids = [UUID(bytes=sha256(letter.encode()).digest()[:16]) for letter in "abcdefgh"]
    batch = [(package.MessageKey(message_id=message_id), 0) for message_id in ids]
    with sqlite_sessions(package).begin() as session, package.claim_credit_batch(session, batch):
        marker = package.models.Marker
        stored = session.scalars(sa.select(marker.message_id).order_by(marker.id)).all()
    assert stored == sorted(ids) != ids


@pytest.mark.parametrize("app", ARRAY_DRIVERS, indirect=True)
@pytest.mark.parametrize("runtime", ["none"])
def test_another_querys_empty_result_does_not_pass_for_duplicates(app):
    def reuse(_connection, cursor, *_):
        cursor.execute("SELECT 'a' WHERE false")

    with app.session() as session:
        session.connection()
        sa.event.listen(session.bind, "after_cursor_execute", reuse)
        with pytest.raises(app.package.AtomicityError, match="cursor"):
            claim(app, session, "ab")


@on("sqlite")
def test_any_other_use_shows_the_right_form(app):
    async def awaited(result):
        await result

    async def async_with(result):
        async with result:
            pass

    def plain_with(result):
        with result:
            pass

    wrong_with = plain_with if app.is_async else lambda result: async_with(result).send(None)
    uses = (bool, len, list, aiter, lambda result: 0 in result, lambda result: awaited(result).send(None), wrong_with)
    with app.session() as session:
        for use in uses:
            with pytest.raises(TypeError, match="use `async with" if app.is_async else "use `with"):
                use(call(app, session, "a"))


@on("sqlite")
def test_anything_but_pairs_shows_the_right_form(app):
    key = app.package.MessageKey(message_id="a")
    with app.session() as session:
        for wrong in ([key], {key: 0}, ["ab"], ["abc"], [("a", 0)], [(0, key)], [(key, 0, 0)], [{"a": 0, "b": 0}]):
            with pytest.raises(TypeError, match=re.escape("[(MessageKey(...), event) for event in events]")):
                app.package.claim_credit_batch(async_session(session) or session, wrong)
        assert not session.in_transaction()


@on("sqlite")
@pytest.mark.parametrize("iterate", [zip, lambda keys, items: ((key, items[0]) for key in keys)])
def test_a_retry_with_a_used_iterator_raises(app, iterate):
    """It would claim nothing and succeed, so the caller would acknowledge the batch."""
    keys = [app.package.MessageKey(message_id=app.message)]
    with app.session() as session:

        def attempt(pairs):
            with app.entered(app.package.claim_credit_batch(async_session(session) or session, pairs)) as new:
                return new

        pairs = iterate(keys, ["item"])
        assert attempt(pairs) == ["item"]
        session.rollback()
        with pytest.raises(ValueError, match="Build a list of the pairs once, before the first attempt"):
            attempt(pairs)
        assert [attempt(empty) for empty in ([], (), {}.items())] == [[], [], []]
        assert attempt(iterate(keys, ["item"])) == ["item"]


def test_a_trigger_that_writes_the_marker_is_not_taken_for_a_duplicate(observers, tmp_path):
    """A second INSERT would make the trigger violate the unique key, which `classify` calls a duplicate."""
    observers("postgresql")
    package = generated(f"{BATCH}runtime: none\n")
    _, statements, _ = TABLE_FAULTS["trigger that writes it itself"]
    with database("postgresql", package, tmp_path) as engine, Session(engine) as session:
        for statement in statements:
            session.execute(sa.text(statement))
        batch = package.claim_credit_batch(session, [(package.MessageKey(message_id="m"), "item")])
        with pytest.raises(package.RefusedWithoutMarker, match="a trigger may have written the marker"):
            batch.__enter__()


def test_a_second_single_claim_names_the_key_and_the_batch_function(app):
    with app.session() as session:
        app.claim(session)
        with pytest.raises(app.package.AtomicityError, match=rf"{app.message}.*already claimed.*claim_\*_batch"):
            app.claim(session)


def test_autocommit_is_rejected(app):
    rejection = pytest.raises(app.package.AtomicityError, match="AUTOCOMMIT")
    with app.session(isolation_level="AUTOCOMMIT") as session, rejection:
        claim(app, session, [""])
    assert app.committed() == set()


def test_a_database_error_that_the_block_catches_prevents_the_commit(app):
    """The error's advice must not be only to roll back, after which the caller would acknowledge the batch."""
    with app.session() as session:
        with block(app, session, [""]), suppress(sa.exc.IntegrityError):
            app.insert(session, "twice")
            app.insert(session, "twice")
        with pytest.raises(app.package.AtomicityError, match="Roll back, and retry the transaction"):
            session.commit()
        session.rollback()
        assert app.committed() == set()
        with session.begin(), block(app, session, [""]) as new:
            app.insert(session, "effect")
    assert (new, app.committed()) == ([0], {"effect", "credit"})


@on("sqlite")
@pytest.mark.parametrize("number", [1, 2, 3])
def test_an_interrupted_batch_unlocks_the_file(app, number):
    """SQLite keeps a discarded connection's locks for as long as one of its cursors is alive."""
    inserts = []

    def interrupt(_connection, _cursor, statement, *_):
        inserts.extend([statement] if statement.startswith("INSERT") else [])
        if len(inserts) == number:
            raise asyncio.CancelledError

    with app.session() as session:
        sa.event.listen(session.bind, "after_cursor_execute", interrupt)
        with pytest.raises(asyncio.CancelledError) as caught, block(app, session, "ab"):
            app.insert(session, "effect")
        session.rollback()
        with closing(sqlite3.connect(app.url.database, timeout=0)) as other:
            other.execute("BEGIN IMMEDIATE")
    assert caught.tb and app.committed() == set()


def test_a_copy_on_the_same_event_loop_raises_instead_of_freezing(observers, monkeypatch, runtime):
    app = Application(*connect("psycopg", observers, monkeypatch), spec=f"{BATCH}runtime: {runtime}\n")

    async def deliver(session, ids):
        session.execute(sa.text("SET LOCAL lock_timeout = 1000"))
        return claim(app, session, ids)

    async def race():
        with app.session() as first, app.session() as second:
            assert await deliver(first, "ab") == [0, 1]
            with pytest.raises(sa.exc.TimeoutError, match="freeze the loop"):
                await asyncio.create_task(deliver(second, "bc"))

    asyncio.run(race())
