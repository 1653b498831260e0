"""What the inbox knows about pg8000 beyond its documentation."""

from functools import cache
from traceback import walk_tb
from typing import Any

from sqlalchemy import event
from sqlalchemy.dialects import registry


@cache
def watch_pg8000() -> None:
    """Make every pg8000 engine recover from an unread reply, whoever uses its pool.

    If pg8000 cannot encode a parameter, it leaves a reply unread. It then misreads the
    transaction status and skips BEGIN, so a marker could commit without its writes.
    """
    event.listen(registry.load("postgresql.pg8000"), "handle_error", _recover)


def _recover(context: Any) -> None:
    if context.sqlalchemy_exception or context.is_disconnect:
        return  # pg8000 has read the server's reply, or the connection is gone.
    if getattr(context.connection, "invalidated", False):
        return
    frames = walk_tb(context.original_exception.__traceback__)
    functions = {
        frame.f_code.co_name
        for frame, _ in frames
        if str(frame.f_globals.get("__name__")).startswith("pg8000.")
    }
    if not functions or functions & {"send_PARSE", "send_QUERY"}:
        return  # The statement has not been sent.
    # Reading cannot be resumed in the middle of a reply. Closing is also the safe
    # answer if pg8000 has renamed a function, or if the recovery below fails.
    context.is_disconnect = True
    context.invalidate_pool_on_disconnect = False
    if functions & {"make_params", "send_BIND"}:
        # Encoding failed. Keep the transaction, because the caller may catch the error.
        driver = context.connection.connection.driver_connection
        probe = driver.execute_simple("SELECT 1")
        if not probe.rows:
            # The probe has received the earlier, unread reply. Now read its own.
            driver.handle_messages(probe)
        context.is_disconnect = False
