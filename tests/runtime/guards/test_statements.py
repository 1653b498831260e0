"""A handler's statement that redirects the connection is rejected, and one that only has a keyword is allowed."""

import re
from collections.abc import Callable

import pytest
from sqlalchemy import func, select
from sqlalchemy.orm import Session

from tests.runtime.guards.delivery import PROCESSED, Counter, apply, rolled_back
from tests.runtime.guards.handlers import sending_raw
from tests.runtime.guards.statements import ALLOWED, REDIRECTING_STATEMENTS
from tests.support.generated import generated


@pytest.mark.parametrize(("on", "sql"), [(on, sql) for on, sqls in REDIRECTING_STATEMENTS.items() for sql in sqls])
def test_redirecting_statement_is_rejected(counter_on: Callable[[str], Counter], on: str, sql: str) -> None:
    counter = counter_on(on)
    assert counter.deliver(sending_raw(sql)) == rolled_back()
    counter.assert_intact()


@pytest.mark.parametrize(
    ("on", "sql"),
    [(on, sql) for on in ALLOWED if on != "everywhere" for sql in [*ALLOWED["everywhere"], *ALLOWED[on]]],
)
def test_harmless_use_of_a_keyword_is_allowed(counter_on: Callable[[str], Counter], on: str, sql: str) -> None:
    assert counter_on(on).deliver(sending_raw(sql)) == PROCESSED


def test_long_statement_without_a_keyword_is_not_parsed() -> None:
    """Parsing is slower than executing, and quadratic with unclosed quotes."""
    syntax = generated().runtime.INBOX.backends["postgresql"].database.syntax
    find = syntax._replace(ignored="(an invalid pattern").finder(syntax.ending)
    assert find(f"SELECT {', '.join(['1'] * 1000)}") is None
    with pytest.raises(re.error):
        find("SELECT 'COMMIT'")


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
