"""A missing table or privilege is a transient error, which is logged once with the required GRANT."""

import logging
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from types import ModuleType

import pytest
from sqlalchemy import Engine, create_engine
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.conftest import ENGINES
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, DeliveryResult, Handler, apply, rolled_back
from tests.runtime.guards.roles import SERVERS, give, grants, role, run, run_printed_grants
from tests.support import shop
from tests.support.generated import SYNC, generated

IN_SCHEMA = SYNC.replace("sqlite, mysql, mariadb", "mssql") + "table: {schema: messaging}\n"


@pytest.fixture
def role_on(isolated_on: Callable[..., Counter]) -> Iterator[Callable[..., tuple[Counter, Engine]]]:
    """Provide a factory for a message, and an engine whose role has no privileges on the inbox."""
    with ExitStack() as stack:

        def limited(on: str, package: ModuleType | None = None) -> tuple[Counter, Engine]:
            counter = isolated_on(on, package)
            return counter, stack.enter_context(role(counter))

        yield limited


def assert_transient_failure(
    counter: Counter, sessions: sessionmaker[Session], logged: pytest.LogCaptureFixture, handler: Handler = apply
) -> str:
    """Assert that deliveries fail with a transient error that is logged once, and return the log message."""
    counter.package.runtime.INBOX.logged_errors.clear()
    logged.clear()
    for _ in range(3):
        result = counter.deliver(handler, sessions=sessions)
        assert result.error and counter.package.classify(result.error).name == "TRANSIENT", result
    (record,) = (record for record in logged.records if record.name == counter.package.__name__)
    assert record.levelno == logging.ERROR
    return record.getMessage()


@pytest.mark.parametrize("on", SERVERS)
def test_missing_privileges_are_logged_with_the_grants(
    on: str, role_on: Callable[..., tuple[Counter, Engine]], caplog: pytest.LogCaptureFixture
) -> None:
    counter, engine = role_on(on)
    logged = assert_transient_failure(counter, sessionmaker(engine), caplog)
    assert "denied" in logged
    assert all(grant in logged for grant in grants(counter.package, on))
    run_printed_grants(counter.engine, engine, logged)
    assert counter.deliver(sessions=sessionmaker(engine)) == PROCESSED
    assert counter.deliver(sessions=sessionmaker(engine)) == DUPLICATE


@pytest.mark.parametrize("on", SERVERS)
@pytest.mark.parametrize("privilege", ["INSERT", "SELECT"])
def test_one_missing_privilege_is_logged(
    on: str, privilege: str, role_on: Callable[..., tuple[Counter, Engine]], caplog: pytest.LogCaptureFixture
) -> None:
    """Without SELECT, a new message can be claimed, but a duplicate fails."""
    counter, engine = role_on(on)
    give(counter, engine, [grant.replace("SELECT, INSERT", privilege) for grant in grants(counter.package, on)])
    if privilege == "INSERT":
        assert counter.deliver() == PROCESSED
    logged = assert_transient_failure(counter, sessionmaker(engine), caplog)
    assert "denied" in logged and grants(counter.package, on)[0] in logged
    give(counter, engine, grants(counter.package, on))
    assert counter.deliver(sessions=sessionmaker(engine)) == (DUPLICATE if privilege == "INSERT" else PROCESSED)


def test_missing_sequence_privilege_is_logged(
    role_on: Callable[..., tuple[Counter, Engine]], caplog: pytest.LogCaptureFixture
) -> None:
    """An adopted table may have a serial column."""
    counter, engine = role_on("postgresql")
    give(counter, engine, grants(counter.package, "postgresql"))
    serial = "CREATE SEQUENCE serial", "ALTER TABLE inbox ALTER id SET DEFAULT nextval('serial')"
    run(counter.engine, ("ALTER TABLE inbox ALTER id DROP IDENTITY", *serial))
    assert "permission denied for sequence serial" in assert_transient_failure(counter, sessionmaker(engine), caplog)
    give(counter, engine, ["GRANT USAGE ON SEQUENCE serial"])
    assert counter.deliver(sessions=sessionmaker(engine)) == PROCESSED


def test_each_missing_privilege_in_a_schema_is_logged(
    role_on: Callable[..., tuple[Counter, Engine]], caplog: pytest.LogCaptureFixture
) -> None:
    counter, engine = role_on("postgresql", generated(IN_SCHEMA))
    granted = grants(counter.package, "postgresql")
    assert len(granted) == 2
    for grant in granted:
        assert grant in assert_transient_failure(counter, sessionmaker(engine), caplog)
        give(counter, engine, [grant])
    assert counter.deliver(sessions=sessionmaker(engine)) == PROCESSED
    assert counter.deliver(sessions=sessionmaker(engine)) == DUPLICATE


@pytest.mark.parametrize("on", ENGINES)
def test_missing_table_or_column_is_transient(
    on: str, isolated_on: Callable[[str], Counter], caplog: pytest.LogCaptureFixture
) -> None:
    counter = isolated_on(on)
    for change, back in (
        ("ALTER TABLE inbox RENAME TO elsewhere", "ALTER TABLE elsewhere RENAME TO inbox"),
        ("ALTER TABLE inbox RENAME COLUMN consumer TO other", "ALTER TABLE inbox RENAME COLUMN other TO consumer"),
    ):
        run(counter.engine, (change,))
        counter.package.runtime.INBOX.logged_errors.clear()
        caplog.clear()
        for _ in range(3):
            with pytest.raises(Exception) as caught:
                counter.package.runtime.consume(sessionmaker(counter.engine), "credit", counter.key, "", apply)
            assert counter.package.classify(caught.value).name == "TRANSIENT"
        assert ["migrations and grants" in record.getMessage() for record in caplog.records] == [True]
        run(counter.engine, (back,))
    counter.assert_intact()


@pytest.mark.parametrize("on", ENGINES)
def test_each_new_outage_is_logged(
    on: str, isolated_on: Callable[[str], Counter], caplog: pytest.LogCaptureFixture
) -> None:
    counter = isolated_on(on)
    for number in (1, 2):
        run(counter.engine, ("ALTER TABLE inbox RENAME TO elsewhere",))
        for _ in range(2):
            with pytest.raises(DBAPIError):
                counter.package.runtime.consume(sessionmaker(counter.engine), "credit", counter.key, "", apply)
        assert len(caplog.records) == number
        run(counter.engine, ("ALTER TABLE elsewhere RENAME TO inbox",))
        assert replace(counter, message=f"between {number}").deliver() == PROCESSED


KEY = "ix_inbox_message_id_consumer"
KEYLESS = {
    "dropped": [f"DROP INDEX {KEY}"],
    "for others": [f"DROP INDEX {KEY}", f"CREATE UNIQUE INDEX {KEY} ON inbox (message_id, consumer, id)"],
    "in part": [f"DROP INDEX {KEY}", f"CREATE UNIQUE INDEX {KEY} ON inbox (message_id, consumer) WHERE id < 0"],
    "not unique": [f"DROP INDEX {KEY}", f"CREATE INDEX {KEY} ON inbox (message_id, consumer)"],
}


@pytest.mark.parametrize("on", ["postgresql", "sqlite"])
@pytest.mark.parametrize("how", KEYLESS)
def test_missing_unique_key_is_transient(
    on: str, how: str, isolated_on: Callable[[str], Counter], caplog: pytest.LogCaptureFixture
) -> None:
    counter = isolated_on(on)
    run(counter.engine, KEYLESS[how])
    logged = assert_transient_failure(counter, sessionmaker(counter.engine), caplog)
    assert "ON CONFLICT" in logged
    assert shop.count_credits(counter.engine, counter.message) == 0


def test_invalid_unique_index_is_transient(
    isolated_on: Callable[[str], Counter], caplog: pytest.LogCaptureFixture
) -> None:
    """A failed CREATE INDEX CONCURRENTLY leaves such an index."""
    counter = isolated_on("postgresql")
    run(counter.engine, (f"UPDATE pg_index SET indisvalid = false WHERE indexrelid = '{KEY}'::regclass",))
    assert "ON CONFLICT" in assert_transient_failure(counter, sessionmaker(counter.engine), caplog)
    run(counter.engine, (f"UPDATE pg_index SET indisvalid = true WHERE indexrelid = '{KEY}'::regclass",))
    counter.assert_intact()


def test_violation_of_another_unique_key_is_not_a_duplicate(isolated_on: Callable[[str], Counter]) -> None:
    """This holds regardless of the claim's conflict target."""
    counter = isolated_on("postgresql")
    run(counter.engine, ("CREATE UNIQUE INDEX foreigner ON inbox (message_id)",))
    assert counter.deliver(consumer="email") == DeliveryResult("PROCESSED", 1, 1)
    assert counter.deliver() == DeliveryResult("RefusedWithoutMarker", 1, 1)
    assert counter.deliver(consumer="email") == DeliveryResult("DUPLICATE", 1, 1)


def test_read_only_database_file_is_transient(
    isolated_on: Callable[[str], Counter], caplog: pytest.LogCaptureFixture
) -> None:
    counter = isolated_on("sqlite")
    reading = create_engine(f"sqlite:///file:{counter.engine.url.database}?mode=ro&uri=true")
    logged = assert_transient_failure(counter, sessionmaker(reading), caplog)
    assert "readonly" in logged
    counter.assert_intact()


def test_handler_statement_error_is_not_a_deployment_error(counter: Counter, caplog: pytest.LogCaptureFixture) -> None:
    def handle(session: Session, message: str) -> None:
        session.connection().exec_driver_sql("SELECT a FROM no_such_table")

    result = counter.deliver(handle)
    assert result == rolled_back("OperationalError" if counter.on == "sqlite" else "ProgrammingError")
    assert result.error and counter.package.classify(result.error).name == "OTHER"
    assert not caplog.records
