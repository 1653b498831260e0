"""Lets psycopg send BEGIN in the round trip of a transaction's first statements.

psycopg waits for the reply to its own BEGIN, even in a pipeline. Setting its private
`_autocommit` prevents that BEGIN. If the name changes, the only cost is a round trip.
"""

from collections.abc import Generator
from contextlib import contextmanager
from typing import Any

from sqlalchemy.util import await_only

_IDLE, _IN_TRANSACTION = 0, 2  # libpq's PQTRANS_IDLE and PQTRANS_INTRANS


def execute_first(sql: str, dialect: Any, driver: Any) -> None:
    """Execute statements without parameters, after BEGIN if that is still needed."""
    if driver.pgconn.transaction_status != _IDLE or driver.pgconn.pipeline_status:
        _execute(sql, dialect, driver)
        return
    with _without_own_begin(driver):
        _execute(f"{_begin(driver)}; {sql}", dialect, driver)


@contextmanager
def pipeline_after(sql: str, dialect: Any, driver: Any) -> Generator[None, None, None]:
    """Send any BEGIN, `sql` and the block's statement in one round trip."""
    status = driver.pgconn.transaction_status
    # A failed or lost connection must raise its error in the usual way.
    if (
        status not in (_IDLE, _IN_TRANSACTION)
        or not dialect.dbapi.Pipeline.is_supported()
    ):
        execute_first(sql, dialect, driver)
        yield
        return
    pipeline = _awaited(driver.pipeline()) if dialect.is_async else driver.pipeline()
    try:
        with _without_own_begin(driver), pipeline:
            if status == _IDLE:
                _execute(_begin(driver), dialect, driver)
            _execute(sql, dialect, driver)
            yield
    except dialect.loaded_dbapi.errors.PipelineAborted as skipped:
        raise skipped.__context__ or skipped from None  # The first error is the cause.


@contextmanager
def _without_own_begin(driver: Any) -> Generator[None, None, None]:
    driver = getattr(driver, "__wrapped__", driver)  # A tracer can add a proxy.
    driver._autocommit = True
    try:
        yield
    finally:
        driver._autocommit = False


def _begin(driver: Any) -> str:
    words = ["BEGIN"]
    if driver.isolation_level is not None:
        words += ["ISOLATION LEVEL", driver.isolation_level.name.replace("_", " ")]
    if driver.read_only is not None:
        words.append("READ ONLY" if driver.read_only else "READ WRITE")
    if driver.deferrable is not None:
        words.append("DEFERRABLE" if driver.deferrable else "NOT DEFERRABLE")
    return " ".join(words)


def _execute(sql: str, dialect: Any, driver: Any) -> None:
    result = driver.execute(sql, prepare=False)
    if dialect.is_async:
        await_only(result)


@contextmanager
def _awaited(manager: Any) -> Generator[None, None, None]:
    await_only(manager.__aenter__())
    try:
        yield
    except BaseException as error:
        await_only(manager.__aexit__(type(error), error, error.__traceback__))
        raise
    await_only(manager.__aexit__(None, None, None))
