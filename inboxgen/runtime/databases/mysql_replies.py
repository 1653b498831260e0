"""Discards a MySQL or MariaDB connection that may have an unread reply.

A signal handler can raise between a statement and its reply. Each later statement would
then get the previous one's, and a claim would take its own marker for a duplicate's.
"""

from functools import cache
from traceback import walk_tb
from typing import Any

from sqlalchemy import event, exc
from sqlalchemy.dialects.mysql.base import MySQLDialect

from . import PARAMETER_ERRORS

_DRIVERS = ("pymysql", "MySQLdb", "mysql", "mariadb", "aiomysql", "asyncmy")


@cache
def watch_mysql_replies() -> None:
    """Watch every engine, because the interrupted statement need not be the inbox's."""
    event.listen(MySQLDialect, "handle_error", _discard_if_interrupted)


def _discard_if_interrupted(context: Any) -> None:
    is_drivers = isinstance(context.sqlalchemy_exception, exc.DBAPIError)
    if is_drivers or context.is_disconnect:
        return  # The driver has read the server's reply, or the connection is gone.
    if _may_leave_reply(context.original_exception):
        context.is_disconnect = True
        context.invalidate_pool_on_disconnect = False


def _may_leave_reply(error: BaseException) -> bool:
    functions = " ".join(
        frame.f_code.co_name
        for frame, _ in walk_tb(error.__traceback__)
        if str(frame.f_globals.get("__name__")).partition(".")[0] in _DRIVERS
    )
    if not functions or "escape" in functions:
        return False  # The error is not from the driver, or is from an encoder.
    if isinstance(error, (*PARAMETER_ERRORS, Warning)):
        return "read" in functions  # A row's decoder has raised it.
    return True
