"""A standalone `consume_*`, where its tests differ from those of the runtime."""

from contextlib import nullcontext, suppress

import pytest
from sqlalchemy import event
from sqlalchemy.orm import Session

from tests.runtime.guards import caught_errors, handlers, statements
from tests.runtime.guards.delivery import PROCESSED, Counter, apply, rolled_back

ENDINGS = {
    "sqlite": [*statements.STANDARD, *statements.SQLITE],
    "postgresql": [*statements.STANDARD, *statements.POSTGRESQL],
    "mysql": statements.MYSQL,
    "mariadb": statements.MARIADB,
}


def test_statements_that_end_the_transaction_are_rejected(counter):
    for sql in ENDINGS[counter.on]:
        assert counter.deliver(handlers.sending_raw(sql)) == rolled_back(), sql
    counter.assert_intact()


@pytest.mark.reduced_matrix
@pytest.mark.parametrize("on", ENDINGS)
def test_keywords_in_quotes_are_allowed(isolated_on, on):
    counter = isolated_on(on)
    for sql in (*statements.ALLOWED["everywhere"], *statements.ALLOWED[on]):
        result = Counter(counter.package, counter.engine).deliver(handlers.sending_raw(sql))
        assert result == PROCESSED, sql


@pytest.mark.reduced_matrix("sqlite-single-*")
@pytest.mark.parametrize("handle", caught_errors.ALLOWED)
def test_a_rollback_to_a_savepoint_recovers_from_an_error(counter, handle):
    assert counter.deliver(handle) == PROCESSED


@pytest.mark.reduced_matrix("sqlite-single-*", "postgresql-single-*")
@pytest.mark.parametrize(
    "end", [*handlers.COMMITS.values(), *handlers.ROLLBACKS.values(), handlers.sending("COMMIT"), handlers.swallow]
)
def test_nothing_commits_after_a_violation(counter, end):
    """The error can be SQLAlchemy's own, where the runtime always raises AtomicityError."""

    def persist(session, message):
        for step in (end, handlers.commit, handlers.roll_back_and_apply, handlers.COMMITS["connection"], apply):
            with suppress(Exception):
                step(session, message)

    assert counter.deliver(persist) == rolled_back()
    assert counter.deliver(handlers.roll_back_and_apply) == rolled_back("InvalidRequestError")
    counter.assert_intact()


def test_a_factory_of_context_managers_is_rejected(counter_on):
    counter = counter_on("sqlite")
    assert counter.deliver(sessions=lambda: nullcontext(Session(counter.engine))) == rolled_back("TypeError")


@pytest.mark.slow
def test_the_guard_sends_no_statement_on_psycopg(counter_on):
    counter = counter_on("postgresql")
    sent = []
    with counter.engine.connect() as connection:
        event.listen(connection, "before_cursor_execute", lambda statement, **_: sent.append(statement), named=True)
        assert counter.deliver(sessions=lambda: Session(connection)) == PROCESSED
    assert [sql.split()[:3] for sql in sent] == [["INSERT", "INTO", '"inbox"'], ["INSERT", "INTO", "credits"]]
