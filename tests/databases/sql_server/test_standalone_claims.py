"""`claim_*` of a standalone package on SQL Server."""

import asyncio
from contextlib import nullcontext, suppress

import pytest
from sqlalchemy import event, exc, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from tests.databases.sql_server.deliveries import SPEC, apply, raw, swallow_an_error
from tests.runtime.claims.standalone.specs import ALL_EXTRAS, NO_EXTRAS
from tests.support.generated import generated

CALLER = SPEC + "transaction: caller\nruntime: none\n"
STANDALONE = CALLER + NO_EXTRAS


def deliver(session, message, spec=STANDALONE):
    package = generated(spec)
    if is_new := package.claim_credit(session, package.MessageKey(message_id=message)):
        apply(session, message)
    return is_new


def lose_race(bench, session, message):
    """Let a rival commit between the claim's SELECT and its INSERT."""

    @event.listens_for(session.connection(), "before_cursor_execute", named=True)
    def rival(statement, **_):
        # The stand-in locks its whole database at the claim's savepoint.
        if statement.startswith("SAVE") and bench.count(message) == (0, 0):
            with bench.sessions().begin() as other:
                assert deliver(other, message)

    return deliver(session, message)


@pytest.mark.parametrize(
    ("setting", "extras"),
    [("", NO_EXTRAS), ("SET NOCOUNT ON", NO_EXTRAS), ("SET XACT_ABORT ON", NO_EXTRAS), ("", ALL_EXTRAS)],
    ids=["no setting", "NOCOUNT", "XACT_ABORT", "all extras"],
)
def test_message_is_applied_once(bench, setting, extras):
    message, sessions = bench.message(), bench.sessions(setting)
    for is_new in (True, False):
        with sessions.begin() as session:
            assert deliver(session, message, CALLER + extras) is is_new
    assert bench.count(message) == (1, 1)


def test_listener_that_reuses_the_cursor_loses_no_message(bench):
    message, sessions, reused = bench.message(), bench.sessions(), []

    @event.listens_for(sessions.kw["bind"], "after_cursor_execute", named=True)
    def reuse(cursor, statement, **_):
        if "SCOPE_IDENTITY" in statement:
            cursor.fetchall()
            cursor.execute("SELECT 1 AS warning WHERE 1 = 0")
            reused.append(statement)

    for is_new in (True, False):
        with sessions.begin() as session:
            assert deliver(session, message) is is_new
    assert reused
    assert bench.count(message) == (1, 1)


@pytest.mark.parametrize("ignore_dup_key", [False, True])
def test_loser_of_a_race_is_a_duplicate(scripted, ignore_dup_key):
    scripted.database.configure(ignore_dup_key=ignore_dup_key)
    with scripted.sessions("SET NOCOUNT ON").begin() as session:
        assert not lose_race(scripted, session, "a")
    assert scripted.count("a") == (1, 1)


def test_loser_of_a_race_is_a_duplicate_if_errors_are_translated(scripted):
    def translate(context):
        raise RuntimeError("the application's own error")

    with scripted.sessions().begin() as session:
        event.listen(session.bind, "handle_error", translate, once=True)
        assert not lose_race(scripted, session, "a")
    assert scripted.count("a") == (1, 1)


@pytest.mark.parametrize(("number", "verdict"), [(40197, "TRANSIENT"), (50000, "OTHER")])
def test_failed_commit_is_classified_by_its_number(scripted, number, verdict):
    with pytest.raises(exc.DBAPIError) as caught, scripted.sessions().begin() as session:
        assert deliver(session, "a")
        scripted.database.script("^COMMIT", {"number": number, "text": "(1205, is not its number"})
    assert [generated(spec).classify(caught.value).name for spec in (STANDALONE, SPEC)] == [verdict, verdict]


def test_loser_of_a_race_cannot_commit_after_xact_abort(scripted):
    with scripted.sessions("SET XACT_ABORT ON")() as session:
        with pytest.raises(generated(STANDALONE).AtomicityError, match="XACT_ABORT"):
            lose_race(scripted, session, "a")
        with pytest.raises(generated(STANDALONE).AtomicityError, match="ended"):
            session.commit()


def test_trigger_that_deletes_the_marker_prevents_the_commit(scripted):
    scripted.database.query("CREATE TRIGGER t AFTER INSERT ON inbox BEGIN DELETE FROM inbox; END")
    with pytest.raises(generated(STANDALONE).AtomicityError), scripted.sessions().begin() as session:
        deliver(session, "a")
    assert scripted.count("a") == (0, 0)


def test_harmless_trigger_is_accepted(scripted):
    scripted.database.query("CREATE TRIGGER t AFTER INSERT ON inbox BEGIN INSERT INTO orders VALUES (NULL, 1); END")
    for is_new in (True, False):
        with scripted.sessions().begin() as session:
            assert deliver(session, "a") is is_new
    assert scripted.count("a") == (1, 1)


@pytest.mark.parametrize("fault", ["caught error", "nested transaction"])
def test_fault_prevents_the_commit(bench, fault):
    message = bench.message()
    with pytest.raises(generated(STANDALONE).AtomicityError), bench.sessions().begin() as session:
        assert deliver(session, message)
        swallow_an_error(session) if fault == "caught error" else raw("BEGIN TRANSACTION")(session, message)
    assert bench.count(message) == (0, 0)


@pytest.mark.parametrize("steps", ["", "savepoint before", "savepoint after", "undone claim", "later claim", "service"])
def test_procedure_that_rolls_back_prevents_the_commit(bench, steps):
    spec = CALLER + ALL_EXTRAS if steps == "service" else STANDALONE
    package, message, other = generated(spec), bench.message(), bench.message()
    with pytest.raises((package.AtomicityError, exc.DBAPIError)), bench.sessions().begin() as session:
        if steps == "undone claim":
            with session.begin_nested() as savepoint:
                assert deliver(session, other)
                savepoint.rollback()
        with session.begin_nested() if steps == "savepoint before" else nullcontext():
            assert deliver(session, message, spec)
        if steps == "savepoint after":
            with session.begin_nested() as savepoint:
                assert deliver(session, other)
                savepoint.rollback()
        with package.service_session(session, Session) if steps == "service" else nullcontext(session) as inner:
            inner.execute(text("EXEC aborts"))
            apply(inner, message)
        if steps == "later claim":
            assert deliver(session, other)
    assert (bench.count(message), bench.count(other)) == ((0, 0), (0, 0))


@pytest.mark.parametrize("in_sql", [False, True])
@pytest.mark.parametrize("claims_before", [False, True])
def test_claim_undone_by_a_savepoint_allows_the_commit(bench, in_sql, claims_before):
    kept, undone = bench.message(), bench.message()
    with bench.sessions().begin() as session:
        deliver(session, kept) if claims_before else apply(session, kept)
        savepoint = session.execute(text("SAVE TRAN Mine")) if in_sql else session.begin_nested()
        assert deliver(session, undone)
        session.begin_nested().rollback()
        session.execute(text("rollback tran Mine;")) if in_sql else savepoint.rollback()
    assert (bench.count(kept), bench.count(undone)) == ((1, int(claims_before)), (0, 0))


def test_failed_check_leaves_no_open_transaction_in_the_pool(scripted):
    sessions = scripted.sessions()
    scripted.database.configure(script={r"^SELECT @@TRANCOUNT\s+FROM": [{"number": 1222, "text": "Lock time out."}]})
    with pytest.raises(exc.DBAPIError, match="Lock time out"), sessions.begin() as session:
        assert deliver(session, "a")
    with sessions.begin() as session:
        assert deliver(session, "b")
    assert (scripted.count("a"), scripted.count("b")) == ((0, 0), (1, 1))


def test_savepoint_contains_an_error(bench):
    message = bench.message()
    with bench.sessions().begin() as session:
        assert deliver(session, message)
        with suppress(exc.IntegrityError), session.begin_nested():
            session.execute(text("INSERT INTO orders (number) VALUES ('twice'), ('twice')"))
    assert bench.count(message) == (1, 1)


def test_autocommit_is_rejected(bench):
    with bench.sessions()() as session, pytest.raises(generated(STANDALONE).AtomicityError, match="AUTOCOMMIT"):
        session.connection(execution_options={"isolation_level": "AUTOCOMMIT"})
        deliver(session, bench.message())


@pytest.mark.parametrize("extras", [NO_EXTRAS, ALL_EXTRAS], ids=["no extras", "all extras"])
def test_aioodbc(new_bench, stand_in, extras):
    package = generated(CALLER + extras + "api: async\n")
    url = stand_in.url("aioodbc", new_bench("pyodbc").database)

    async def claim(**options):
        engine = create_async_engine(url, **options)
        try:
            async with AsyncSession(engine) as session, session.begin():
                return await package.claim_credit(session, package.MessageKey(message_id="a"))
        finally:
            await engine.dispose()

    with pytest.raises(package.AtomicityError, match="AUTOCOMMIT"):
        asyncio.run(claim(isolation_level="AUTOCOMMIT"))
    assert [asyncio.run(claim()), asyncio.run(claim())] == [True, False]
