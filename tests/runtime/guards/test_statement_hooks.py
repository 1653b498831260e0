"""The guards when the application executes or rewrites statements itself, or patches the engine's dialect."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any
from unittest.mock import patch

import pytest
from sqlalchemy import create_engine, event
from sqlalchemy.orm import Session

from tests.runtime.guards.delivery import PROCESSED, Counter, apply, rolled_back
from tests.runtime.guards.handlers import commit, sending, swallow


@pytest.fixture
def counter(counter: Counter) -> Iterator[Counter]:
    """Provide a new message on each database, with a new engine that the test may alter."""
    engine = create_engine(counter.engine.url)
    engine.connect().close()  # so that hooks do not see the statements that initialize the dialect
    yield replace(counter, engine=engine)
    engine.dispose()


def execute_instead_of_the_dialect(cursor: Any, sql: str, parameters: object, _context: object) -> bool:
    cursor.execute(sql, parameters)
    return True  # SQLAlchemy then calls neither the dialect nor another do_execute listener


def test_statements_that_a_listener_executes_are_guarded(counter: Counter) -> None:
    event.listen(counter.engine, "do_execute", execute_instead_of_the_dialect)
    assert counter.deliver(sending("COMMIT")) == rolled_back()
    assert counter.deliver(swallow) == rolled_back()
    counter.assert_intact()


def test_rewritten_statements_are_guarded(counter: Counter) -> None:
    @event.listens_for(counter.engine, "before_cursor_execute", retval=True, named=True)
    def add_comments(statement: str, parameters: object, **_: object) -> tuple[str, object]:
        return f"/* service */ {statement} /* trace */", parameters

    def recover_in_a_savepoint(session: Session, message: str) -> None:
        savepoint = session.begin_nested()
        swallow(session, message)
        savepoint.rollback()
        apply(session, message)

    assert counter.deliver(sending("COMMIT")) == rolled_back()
    assert counter.deliver(swallow) == rolled_back()
    assert counter.deliver(recover_in_a_savepoint) == PROCESSED


def test_commit_is_guarded_during_and_after_a_patch_of_the_dialect(counter: Counter) -> None:
    """Undoing the patch would also remove any wrapper that the first delivery had put around the method."""
    dialect = counter.engine.dialect
    with patch.object(dialect, "do_commit", wraps=dialect.do_commit):
        assert counter.deliver(commit) == rolled_back()
    assert counter.deliver(commit) == rolled_back()
    counter.assert_intact()
