"""The private names of psycopg and SQLAlchemy that save time on psycopg.

An application upgrades these libraries without regenerating this package, and any
release can change such a name. Callers therefore check first, and otherwise take a
slower path with documented interfaces:

- pipelining_cursor() and begin_without_cursor() need a tested psycopg;
- is_observed() and raise_like_execute() need a tested SQLAlchemy;
- watch_for_begin() needs can_watch_for_begin().
"""

import re
from collections.abc import Callable, Generator, Mapping
from functools import cache
from importlib import import_module
from itertools import chain
from types import FunctionType
from typing import Any, NoReturn

from .guard import Guard

# The first and the last tested release of each series.
TESTED_RELEASES = {
    "psycopg": [((3, 2, 0), (3, 2, 13)), ((3, 3, 0), (3, 3, 11))],
    "sqlalchemy": [((2, 0, 40), (2, 0, 59)), ((2, 1, 0), (2, 1, 10))],
}

# The modules of this or another inbox whose listeners need not see a claim's execution.
_OWN_LISTENERS = (".guards.listeners", ".commands.pooling")
_FATAL_ERROR = 7  # libpq's PGRES_FATAL_ERROR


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

    # Both the synchronous and the asynchronous execute() run this generator.
    def execute(cursor: Any, sql: str, values: Any, **options: Any) -> Any:
        driver = cursor.connection
        # SQL without parameters may have several statements, which a pipeline rejects.
        if values and _is_idle(driver):
            cursor._tx = psycopg.adapt.Transformer(cursor)
            query = cursor._query = cursor._convert_query(sql, values)
            if result := (yield from _begin_with(driver, query)):
                cursor._results = [result]
                cursor._select_current_result(0)
                return
        yield from cursor_class._execute_gen(cursor, sql, values, **options)

    members = {"__slots__": (), "_execute_gen": execute}
    return type(cursor_class.__name__, (cursor_class,), members)


def begin_without_cursor(
    guard: Guard, sql: str, values: Mapping[str, object]
) -> int | None:
    """Send BEGIN and `sql`. Return its row count, or None if nothing was sent."""
    driver = guard.driver_connection
    if not _is_idle(driver):
        return None
    # Converting the statement costs as much as sending it, so each connection keeps it.
    key = (__name__, sql, driver.pgconn.parameter_status(b"client_encoding"))
    if query := guard.connection_info.get(key):
        query.dump(values)
    else:
        psycopg = load_psycopg()
        query = psycopg._queries.PostgresQuery(psycopg.adapt.Transformer(driver))
        query.convert(sql, values)
        guard.connection_info[key] = query
    result = _wait(guard, _begin_with(driver, query))
    return int(result.command_tuples) if result else None


def _is_idle(driver: Any) -> bool:
    """Return whether psycopg would send BEGIN before the next statement."""
    is_in_transaction = driver.pgconn.transaction_status  # PQTRANS_IDLE is 0
    return not (is_in_transaction or driver.autocommit or driver._pipeline)


def _wait(guard: Guard, steps: Generator[Any, Any, Any]) -> Any:
    """Let psycopg run a generator that talks to the server, and return its result."""

    def wait(driver: Any) -> Any:
        return driver.wait(steps)

    if guard.dbapi_connection is guard.driver_connection:
        return wait(guard.driver_connection)
    return guard.dbapi_connection.run_async(wait)


def _begin_with(driver: Any, query: Any) -> Generator[Any, Any, Any]:
    """Send BEGIN and `query`, and return the query's result or raise the first error.

    Sends nothing and returns None if it is time for psycopg to prepare the query.
    """
    psycopg = load_psycopg()
    prepare, name = driver._prepared.get(query)
    if prepare is psycopg._preparing.Prepare.SHOULD:
        return None
    added = driver._prepared.maybe_add_to_cache(query, prepare, name)
    results = yield from _exchange(driver, query, name)
    for result in results:
        if result.status == _FATAL_ERROR:
            raise psycopg.errors.error_from_result(result, driver.info.encoding)
    _begin_result, query_result, _end_result = results
    if added:
        driver._prepared.validate(added, prepare, name, [query_result])
    return query_result


def _exchange(driver: Any, query: Any, name: bytes) -> Generator[Any, Any, list[Any]]:
    """Send BEGIN and `query`, which is prepared if it has a name. Return the replies.

    psycopg's own pipeline mode waits for the reply to BEGIN, so this uses libpq's. If
    BEGIN fails, the server skips the query.
    """
    psycopg = load_psycopg()
    pgconn = driver.pgconn
    fetch_reply: Callable[[Any], Generator[Any, Any, list[Any]]]
    fetch_reply = psycopg.generators.fetch_many
    results: list[Any] = []
    try:
        pgconn.enter_pipeline_mode()
        pgconn.send_query_params(driver._get_tx_start_command(), None)
        if name:
            pgconn.send_query_prepared(name, query.params, query.formats)
        else:
            pgconn.send_query_params(
                query.query, query.params, query.types, query.formats
            )
        pgconn.pipeline_sync()
        yield from psycopg.generators.send(pgconn)
        for _reply in ("BEGIN", "the query", "the end of the pipeline"):
            results += yield from fetch_reply(pgconn)
        pgconn.exit_pipeline_mode()
    except BaseException as error:
        pgconn.finish()  # replies may be unread, so the connection cannot be reused
        # A server that closes the connection has usually said why.
        has_reason = any(result.status == _FATAL_ERROR for result in results)
        if not (has_reason and isinstance(error, psycopg.Error)):
            raise
    return results


def can_watch_for_begin(driver: Any) -> bool:
    """Return whether psycopg has the cache that it fills whenever it sends BEGIN."""
    # Emptying a cache changes no behavior, so this is safe in untested releases too.
    return isinstance(getattr(driver, "_begin_statement", None), bytes)


def watch_for_begin(driver: Any) -> Callable[[], bool]:
    """Return a function that says whether psycopg has sent BEGIN since this call."""
    driver._begin_statement = b""
    return lambda: bool(driver._begin_statement)


def is_observed(connection: Any, cursor_class: type[Any]) -> bool:
    """Return whether anything but an inbox would see or change a statement."""
    events = connection.dispatch
    dialect = connection.dialect
    if connection._echo or connection.get_execution_options():
        return True
    if events.before_execute or events.after_execute or dialect.dispatch.do_execute:
        return True
    for listener in chain(
        events.before_cursor_execute,
        events.after_cursor_execute,
        dialect.dispatch.handle_error,  # which may expect an execution context
    ):
        if not str(getattr(listener, "__module__", "")).endswith(_OWN_LISTENERS):
            return True
    return (
        _is_replaced(connection, "execute")
        or _is_replaced(dialect, "do_execute")
        or _is_foreign(cursor_class.execute)
    )


def _is_replaced(owner: object, method: str) -> bool:
    return method in vars(owner) or _is_foreign(getattr(type(owner), method))


def _is_foreign(function: object) -> bool:
    """Return whether a subclass or a tracer has provided this function."""
    # A wrapper can imitate __class__ and __module__, but not type() or __globals__.
    if type(function) is not FunctionType:
        return True
    return not function.__globals__["__name__"].startswith(("sqlalchemy.", "psycopg."))


def raise_like_execute(
    connection: Any, error: BaseException, sql: str, values: object
) -> NoReturn:
    """Wrap a driver's error, call handle_error listeners, and detect a disconnect."""
    # With a statement, SQLAlchemy would also wrap what a signal handler has raised.
    is_from_driver = isinstance(error, connection.dialect.loaded_dbapi.Error)
    statement = sql if is_from_driver else None
    connection._handle_dbapi_exception(error, statement, values, None, None)
    raise AssertionError("SQLAlchemy always raises")
