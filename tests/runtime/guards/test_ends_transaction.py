"""A handler that ends the transaction is rejected, and nothing of its delivery is committed."""

import re
from collections.abc import Callable

import pytest
from sqlalchemy import func, select
from sqlalchemy.orm import Session

from tests.runtime.guards.delivery import PROCESSED, Counter, apply, fail, rolled_back
from tests.runtime.guards.handlers import COMMITS, ROLLBACKS, after_applying, sending, sending_raw
from tests.runtime.guards.statements import (
    ALLOWED,
    EVERYWHERE,
    MARIADB,
    MYSQL,
    POSTGRESQL,
    REDIRECTING_STATEMENTS,
    SQLITE,
    STANDARD,
)
from tests.support.generated import generated


@pytest.mark.parametrize("way", COMMITS)
def test_commit_is_rejected(counter: Counter, way: str) -> None:
    assert counter.deliver(COMMITS[way]) == rolled_back()
    counter.assert_intact()


@pytest.mark.parametrize("way", ROLLBACKS)
@pytest.mark.filterwarnings("ignore:transaction already deassociated:sqlalchemy.exc.SAWarning")
def test_rollback_is_rejected(counter: Counter, way: str) -> None:
    result = counter.deliver(ROLLBACKS[way])
    assert (result.status, result.credits, result.markers) == ("AtomicityError", 0, 0)
    counter.assert_intact()


@pytest.mark.parametrize("sql", EVERYWHERE)
def test_statement_that_ends_the_transaction_is_rejected(counter: Counter, sql: str) -> None:
    assert counter.deliver(sending(sql)) == rolled_back()
    counter.assert_intact()


@pytest.mark.parametrize(
    ("on", "sql"),
    [
        *(("sqlite", sql) for sql in [*STANDARD, *SQLITE]),
        *(("postgresql", sql) for sql in [*STANDARD, *POSTGRESQL]),
        *(("mariadb", sql) for sql in MARIADB),
        *(("mysql", sql) for sql in MYSQL),
        *((on, sql) for on, turns in REDIRECTING_STATEMENTS.items() for sql in turns),
    ],
)
def test_dialect_specific_transaction_end_is_rejected(counter_on: Callable[[str], Counter], on: str, sql: str) -> None:
    counter = counter_on(on)
    with counter.engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE IF NOT EXISTS scratch (id INTEGER)")
    assert counter.deliver(sending_raw(sql)) == rolled_back()
    counter.assert_intact()


@pytest.mark.parametrize(
    ("on", "sql"),
    [(on, sql) for on in ALLOWED if on != "everywhere" for sql in [*ALLOWED["everywhere"], *ALLOWED[on]]],
)
def test_harmless_use_of_a_keyword_is_allowed(counter_on: Callable[[str], Counter], on: str, sql: str) -> None:
    assert counter_on(on).deliver(sending_raw(sql)) == PROCESSED


@pytest.mark.parametrize("on", ["mariadb", "mysql"])
def test_commit_in_a_procedure_matters_only_if_the_work_fails(isolated_on: Callable[[str], Counter], on: str) -> None:
    counter = isolated_on(on)
    with counter.engine.begin() as connection:
        connection.exec_driver_sql("CREATE PROCEDURE settle() COMMIT")

    def settle_and_fail(session: Session, message: str) -> None:
        session.connection().exec_driver_sql("CALL settle()")
        fail(session, message)

    result = counter.deliver(settle_and_fail)
    assert result == rolled_back()
    assert "The marker has been deleted" in str(result.error)
    assert counter.deliver(sending_raw("CALL settle()")) == PROCESSED


@pytest.mark.parametrize("on", ["mariadb", "mysql"])
def test_prepared_statement_is_rejected_on_execute(counter_on: Callable[[str], Counter], on: str) -> None:
    counter = counter_on(on)

    def prepare(session: Session, then: str) -> None:
        connection = session.connection()
        connection.exec_driver_sql("PREPARE prepared FROM 'COMMIT'")
        connection.exec_driver_sql(then)

    assert counter.deliver(after_applying(lambda session: prepare(session, "EXECUTE prepared"))) == rolled_back()
    assert counter.deliver(after_applying(lambda session: prepare(session, "DROP PREPARE prepared"))) == PROCESSED


def test_long_statement_without_a_keyword_is_not_parsed() -> None:
    """Parsing is slower than executing, and quadratic with unclosed quotes."""
    syntax = generated().runtime.INBOX.backends["postgresql"].database.syntax
    find = syntax._replace(ignored="(an invalid pattern").finder(syntax.ending)
    assert find(f"SELECT {', '.join(['1'] * 1000)}") is None
    with pytest.raises(re.error):
        find("SELECT 'COMMIT'")


def test_backslash_escapes_follow_the_dialect(counter_on: Callable[[str], Counter]) -> None:
    """The same text can be a literal on MySQL and a statement on PostgreSQL, or the reverse."""
    assert counter_on("postgresql").deliver(sending_raw(r"SELECT '\'; COMMIT; SELECT '\'")) == rolled_back()
    for on in ("mariadb", "mysql"):
        assert counter_on(on).deliver(sending_raw(r"""SELECT "\"; COMMIT; " """)) == PROCESSED


@pytest.mark.parametrize(
    ("name", "for_it_alone", "allowed"),
    [("search_path", False, False), ("search_path", True, True), ("app.tenant", False, True)],
)
def test_set_config_with_bind_parameters_is_checked(
    counter_on: Callable[[str], Counter], name: str, for_it_alone: bool, allowed: bool
) -> None:
    """SQLAlchemy's `func` passes the arguments this way."""
    counter = counter_on("postgresql")

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(select(func.set_config(name, "public", for_it_alone)))

    assert counter.deliver(handle) == (PROCESSED if allowed else rolled_back())
