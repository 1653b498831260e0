"""A standalone `consume_*`, where its tests differ from those of the runtime."""

from contextlib import nullcontext

import pytest
from sqlalchemy import event
from sqlalchemy.orm import Session

from tests.runtime.guards import caught_errors, handlers, statements
from tests.runtime.guards.conftest import ENGINES
from tests.runtime.guards.delivery import PROCESSED, Counter, rolled_back


@pytest.mark.parametrize("on", ENGINES)
def test_keywords_in_quotes_are_allowed(isolated_on, on):
    counter = isolated_on(on)
    for sql in (*statements.ALLOWED["everywhere"], *statements.ALLOWED[on]):
        result = Counter(counter.package, counter.engine).deliver(handlers.sending_raw(sql))
        assert result == PROCESSED, sql


@pytest.mark.parametrize("handle", caught_errors.ALLOWED)
def test_a_rollback_to_a_savepoint_recovers_from_an_error(counter, handle):
    assert counter.deliver(handle) == PROCESSED


def test_a_factory_of_context_managers_is_rejected(counter_on):
    counter = counter_on("sqlite")
    assert counter.deliver(sessions=lambda: nullcontext(Session(counter.engine))) == rolled_back("TypeError")


@pytest.mark.tier("slow")
def test_the_guard_sends_no_statement_on_psycopg(counter_on):
    counter = counter_on("postgresql")
    sent = []
    with counter.engine.connect() as connection:
        event.listen(connection, "before_cursor_execute", lambda statement, **_: sent.append(statement), named=True)
        assert counter.deliver(sessions=lambda: Session(connection)) == PROCESSED
    assert [sql.split()[:3] for sql in sent] == [["INSERT", "INTO", '"inbox"'], ["INSERT", "INTO", "credits"]]
