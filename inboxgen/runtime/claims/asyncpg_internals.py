"""What the inbox knows about asyncpg, also beyond its documentation."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, ClassVar

from .database import Driver
from .errors import AtomicityError
from .postgresql import Collect, PostgreSQL


def has_stray_transaction(connection: Any) -> bool:
    """Find an interrupted BEGIN, or a transaction that other code has left open.

    asyncpg then turns each of SQLAlchemy's transactions into a savepoint.
    """
    try:
        outermost = connection.driver_connection._top_xact
        return outermost is not None and (
            outermost._state is outermost._state.__class__.FAILED
            or outermost is not connection._transaction  # SQLAlchemy's
        )
    except AttributeError as error:
        # asyncpg need not be installed, so this cannot be checked at startup.
        raise AtomicityError(
            "the installed version of asyncpg or SQLAlchemy lacks a name that the "
            "inbox needs to verify a commit. Install the version that last worked, or "
            "upgrade inboxgen and regenerate the package.",
            misconfigured=True,
        ) from error


def is_in_raw_transaction(driver: Any) -> bool:
    """Recognize a transaction that was begun as SQL, which SQLAlchemy cannot end."""
    is_open = not driver.is_closed() and driver.is_in_transaction()
    return is_open and driver._top_xact is None


def _asyncpg_is_in_transaction(driver: Any) -> object:
    return driver.is_closed() or driver.is_in_transaction()


def _collect_from_asyncpg(driver: Any, notices: list[str]) -> Callable[[], None]:
    def on_notice(_connection: object, notice: Any) -> None:
        notices.append(f"{notice.server_source_function}: {notice.message}")

    if driver.is_closed():  # The commit raises an error that SQLAlchemy recognizes.
        return lambda: None
    driver.add_log_listener(on_notice)
    return partial(driver.remove_log_listener, on_notice)


class PostgreSQLWithAsyncpg(PostgreSQL):
    """Also knows asyncpg."""

    known_drivers: ClassVar[Mapping[str, Driver]] = {
        **PostgreSQL.known_drivers,
        "asyncpg": Driver(
            is_in_transaction=_asyncpg_is_in_transaction,
            cannot_commit=has_stray_transaction,
        ),
    }
    collectors: ClassVar[Mapping[str, Collect]] = {
        **PostgreSQL.collectors,
        "asyncpg": _collect_from_asyncpg,
    }
