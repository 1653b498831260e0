"""A psycopg cursor that begins and flags a transaction in its statement's round trip.

psycopg waits for the reply to BEGIN even in its own pipeline mode. This cursor
therefore uses `Connection.pgconn`, whose methods are libpq's functions. Some of the
names are undocumented. If one is missing, deliveries use the ordinary cursor.
"""

import re
from collections.abc import Generator
from functools import cache, lru_cache
from importlib import import_module
from operator import attrgetter
from typing import Any

from ..databases import COMMENTS

# A local value of this setting has no effect. But PostgreSQL 14 and later report each
# change of it, so the end of the transaction shows without a round trip.
FLAG = b"default_transaction_read_only"
_SET_FLAG = b"SET LOCAL %s = on" % FLAG
# This one is not reported. It is read only if the flag has changed or is not in use.
WITNESS = "inboxgen.in_delivery"
SET_WITNESS = f"SET LOCAL {WITNESS} = on"

_WRITE = re.compile(rf"{COMMENTS}(INSERT|UPDATE)\b")
_PGRES_FATAL_ERROR = 7
_PGRES_PIPELINE_SYNC = 10
# The names that this module needs, other than the ones that every query uses.
_REQUIRED_NAMES = (
    "AsyncConnection.wait",
    "Connection.wait",
    "adapt.Transformer.dump_sequence",
    "adapt.Transformer.formats",
    "adapt.Transformer.types",
    "errors.error_from_result",
    "pq.PGconn.enter_pipeline_mode",
    "pq.PGconn.exit_pipeline_mode",
    "pq.PGconn.pipeline_sync",
    "waiting.Wait.R",
    "waiting.Wait.RW",
)

_Command = tuple[Any, ...]  # the arguments of PGconn.send_query_params()


@cache
def load_psycopg() -> Any:
    """Import psycopg, which an application with another driver does not have."""
    return import_module("psycopg")


@cache
def missing_name() -> str | None:
    """Return a name that the cursor needs and the installed psycopg lacks, if any."""
    for name in _REQUIRED_NAMES:
        try:
            attrgetter(name)(load_psycopg())
        except AttributeError:
            return name
    return None


@lru_cache(maxsize=128)  # a tracer can create a class for each connection
def beginning_cursor(base: Any, pipelined: bool) -> Any:
    """Subclass a sync or async cursor for SET_WITNESS, and a claim if `pipelined`."""

    def execute(cursor: Any, sql: Any, params: Any = None, **options: Any) -> Any:
        driver = cursor.connection
        # The application's listeners can execute other statements on such a cursor.
        if pipelined and _is_plain_write(sql, params):
            commands = [*_opening(driver), _bind(driver, sql, params)]
        elif SET_WITNESS in str(sql):
            commands = _opening(driver)
        else:
            commands = []
        if not commands:
            return base.execute(cursor, sql, params, **options)
        return driver.wait(_exchange(cursor, commands, pipelined))

    def rowcount(cursor: Any) -> Any:
        count = cursor.pgresult and cursor.pgresult.command_tuples
        return base.rowcount.fget(cursor) if count is None else count

    members = {"execute": execute, "rowcount": property(rowcount)}
    return type(base.__name__, (base,), members)


def _is_plain_write(sql: Any, params: Any) -> bool:
    """Return whether a statement has named parameters and returns no rows."""
    if not (isinstance(sql, str) and params and isinstance(params, dict)):
        return False
    return bool(_WRITE.match(sql)) and "RETURNING" not in sql.upper()


def _opening(driver: Any) -> list[_Command]:
    """Return the commands that are still needed to begin and flag the transaction."""
    commands: list[_Command] = []
    if not driver.pgconn.transaction_status:  # PQTRANS_IDLE is 0
        commands.append((_begin_sql(driver), None))
    if driver.pgconn.parameter_status(FLAG) == b"off":
        commands += [(_SET_FLAG, None), (SET_WITNESS.encode(), None)]
    return commands


def _begin_sql(driver: Any) -> bytes:
    words = ["BEGIN"]
    if driver.isolation_level is not None:
        words += ["ISOLATION LEVEL", driver.isolation_level.name.replace("_", " ")]
    if driver.read_only is not None:
        words.append("READ ONLY" if driver.read_only else "READ WRITE")
    if driver.deferrable is not None:
        words.append("DEFERRABLE" if driver.deferrable else "NOT DEFERRABLE")
    return " ".join(words).encode()


def _bind(driver: Any, sql: str, params: dict[str, object]) -> _Command:
    """Number the placeholders, and convert the values with the driver's adapters."""
    adapt = load_psycopg().adapt
    names = [name for name in params if f"%({name})s" in sql]
    numbered = sql % {name: f"${number}" for number, name in enumerate(names, 1)}
    transformer = adapt.Transformer(driver)
    values = transformer.dump_sequence(
        [params[name] for name in names], [adapt.PyFormat.AUTO] * len(names)
    )
    encoded = numbered.encode(driver.info.encoding)
    return encoded, values, transformer.types, transformer.formats


def _exchange(
    cursor: Any, commands: list[_Command], pipelined: bool
) -> Generator[Any, Any, Any]:
    """Execute the commands in one round trip. After an error, the rest are skipped."""
    psycopg = load_psycopg()
    driver = cursor.connection
    pgconn = driver.pgconn
    failure = None
    try:
        if pipelined:
            pgconn.enter_pipeline_mode()
            for command in commands:
                pgconn.send_query_params(*command)
            pgconn.pipeline_sync()
        else:
            pgconn.send_query(b"; ".join(sql for sql, _ in commands))
        while pgconn.flush():
            yield psycopg.waiting.Wait.RW
            pgconn.consume_input()
        while result := (yield from _next_result(driver)):
            if result.status == _PGRES_PIPELINE_SYNC:
                pgconn.exit_pipeline_mode()
            elif result.status == _PGRES_FATAL_ERROR:
                failure = failure or result
            else:
                cursor.pgresult = result
    except BaseException as error:
        pgconn.finish()  # replies may be unread, so the connection cannot be reused
        # A server that closes the connection has usually said why.
        if not (failure and isinstance(error, psycopg.Error)):
            raise
    if failure:
        raise psycopg.errors.error_from_result(failure, driver.info.encoding)
    return cursor


def _next_result(driver: Any) -> Generator[Any, Any, Any]:
    """Wait for a result. Return None after the last one."""
    pgconn = driver.pgconn
    while not driver.closed:
        while pgconn.is_busy():
            yield load_psycopg().waiting.Wait.R
            pgconn.consume_input()
        result = pgconn.get_result()
        # In a pipeline, None only separates the results of two commands.
        if result or not pgconn.pipeline_status:
            return result
    raise load_psycopg().OperationalError("the connection is closed")
