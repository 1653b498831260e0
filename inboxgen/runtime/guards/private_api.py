"""The private names of psycopg and SQLAlchemy that save time on psycopg.

An application upgrades these libraries without regenerating this package, and any
release can change such a name. Callers therefore check first, and otherwise take a
slower path with documented interfaces:

- pipelining_cursor() and send_rollback() need a tested psycopg;
- is_observed() and raise_like_execute() need a tested SQLAlchemy;
- watch_for_begin() needs can_watch_for_begin().
"""

import re
from collections.abc import Callable, Generator
from functools import cache
from importlib import import_module
from types import FunctionType, MethodType
from typing import Any, NoReturn

import sqlalchemy as sa

# The first and the last tested release of each series.
TESTED_RELEASES = {
    "psycopg": [((3, 2, 0), (3, 2, 13)), ((3, 3, 0), (3, 3, 11))],
    "sqlalchemy": [((2, 0, 40), (2, 0, 59)), ((2, 1, 0), (2, 1, 10))],
}

# The modules of this or another inbox whose listeners need not see a claim's execution.
_OWN_LISTENERS = (".guards.listeners", ".commands.pooling")


@cache
def is_tested(library: str, version: str) -> bool:
    """Return whether this release of a library is tested. A pre-release is not."""
    if not re.fullmatch(r"\d+\.\d+\.\d+", version):
        return False
    release = tuple(map(int, version.split(".")))
    return any(first <= release <= last for first, last in TESTED_RELEASES[library])


@cache
def load_psycopg() -> Any:
    """Import psycopg, which an application with another driver does not have."""
    return import_module("psycopg")


@cache
def pipelining_cursor(cursor_class: type[Any]) -> type[Any]:
    """Return a subclass of psycopg's cursor that sends BEGIN with the statement."""
    psycopg = load_psycopg()
    should_prepare = psycopg._preparing.Prepare.SHOULD

    # Both the synchronous and the asynchronous execute() run this generator.
    def execute(cursor: Any, sql: str, values: Any, **options: Any) -> Any:
        connection = cursor.connection
        is_idle = (
            connection.pgconn.transaction_status == psycopg.pq.TransactionStatus.IDLE
        )
        # SQL without parameters may have several statements, which a pipeline rejects.
        if is_idle and values and not (connection.autocommit or connection._pipeline):
            cursor._tx = psycopg.adapt.Transformer(cursor)
            query = cursor._convert_query(sql, values)
            prepare, name = cursor._get_prepared(query, options["prepare"])
            # Leave the one execution that prepares the statement to psycopg.
            if prepare is not should_prepare:
                key = connection._prepared.maybe_add_to_cache(query, prepare, name)
                results = yield from _exchange(psycopg, cursor, query, name)
                connection._prepared.validate(key, prepare, name, results)
                cursor._check_results(results)
                cursor._results = results
                cursor._select_current_result(0)
                return
        yield from cursor_class._execute_gen(cursor, sql, values, **options)

    members = {"__slots__": (), "_execute_gen": execute}
    return type(cursor_class.__name__, (cursor_class,), members)


def _exchange(
    psycopg: Any, cursor: Any, query: Any, prepared_name: bytes
) -> Generator[Any, Any, list[Any]]:
    """Send BEGIN and `query`. Return the first error, or else the query's result.

    psycopg's own pipeline mode waits for the reply to BEGIN, so this uses libpq's. If
    BEGIN fails, the server skips the query.
    """
    pgconn = cursor.connection.pgconn
    results: list[Any] = []
    try:
        pgconn.enter_pipeline_mode()
        pgconn.send_query_params(cursor.connection._get_tx_start_command(), None)
        if prepared_name:
            cursor._send_query_prepared(prepared_name, query)
        else:
            cursor._execute_send(query)
        pgconn.pipeline_sync()
        yield from psycopg.generators.send(pgconn)
        for _reply in ("BEGIN", "the query", "the end of the pipeline"):
            results += yield from psycopg.generators.fetch_many(pgconn)
        pgconn.exit_pipeline_mode()
    except BaseException as error:
        pgconn.finish()  # replies may be unread, so the connection cannot be reused
        # A server that closes the connection has usually said why.
        if not (isinstance(error, psycopg.Error) and _first_error(psycopg, results)):
            raise
    return _first_error(psycopg, results) or [results[1]]


def _first_error(psycopg: Any, results: list[Any]) -> list[Any]:
    failed = psycopg.pq.ExecStatus.FATAL_ERROR
    return [result for result in results if result.status == failed][:1]


def send_rollback(dbapi_connection: Any, driver: Any) -> None:
    """Send ROLLBACK, and leave psycopg's list of prepared statements as it is."""
    command = driver._exec_command(b"ROLLBACK")
    if dbapi_connection is driver:
        driver.wait(command)
    else:  # SQLAlchemy's adapter for an asynchronous connection
        dbapi_connection.run_async(lambda _: driver.wait(command))


def can_watch_for_begin(driver: Any) -> bool:
    """Return whether psycopg has the cache that it fills whenever it sends BEGIN."""
    # Emptying a cache changes no behavior, so this is safe in untested releases too.
    return isinstance(getattr(driver, "_begin_statement", None), bytes)


def watch_for_begin(driver: Any) -> Callable[[], bool]:
    """Return a function that says whether psycopg has sent BEGIN since this call."""
    driver._begin_statement = b""
    return lambda: bool(driver._begin_statement)


def is_observed(connection: sa.Connection) -> bool:
    """Return whether anything but an inbox would see or change a statement."""
    private: Any = connection
    events = private.dispatch
    dialect_events = private.dialect.dispatch
    listeners = (
        *events.before_cursor_execute,
        *events.after_cursor_execute,
        *dialect_events.handle_error,  # which may expect an execution context
    )
    return bool(
        private._echo
        or connection.get_execution_options()
        or events.before_execute
        or events.after_execute
        or dialect_events.do_execute
        or _is_replaced(connection.execute)
        or _is_replaced(private.dialect.do_execute)
        or not all(map(_is_own, listeners))
    )


def _is_replaced(method: object) -> bool:
    """Return whether a subclass or a tracer has replaced a method of SQLAlchemy."""
    # A wrapper can imitate __class__ and __module__, but not type() or __globals__.
    if type(method) is not MethodType or type(method.__func__) is not FunctionType:
        return True
    return not method.__func__.__globals__["__name__"].startswith("sqlalchemy.")


def _is_own(listener: object) -> bool:
    return str(getattr(listener, "__module__", "")).endswith(_OWN_LISTENERS)


def raise_like_execute(
    connection: Any, error: BaseException, sql: str, values: object, cursor: object
) -> NoReturn:
    """Wrap a driver's error, call handle_error listeners, and detect a disconnect."""
    # With a statement, SQLAlchemy would also wrap what a signal handler has raised.
    is_from_driver = isinstance(error, connection.dialect.loaded_dbapi.Error)
    statement = sql if is_from_driver else None
    connection._handle_dbapi_exception(error, statement, values, cursor, None)
    raise AssertionError("SQLAlchemy always raises")
