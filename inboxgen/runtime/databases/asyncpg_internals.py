"""What the inbox knows about asyncpg beyond its documentation."""

import sys
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import cache
from typing import Any

from ..errors import AtomicityError
from ..sqlalchemy_internals import adapted_transaction


def has_stray_transaction(connection: Any) -> bool:
    """Find an interrupted BEGIN, or a transaction that other code has left open.

    asyncpg then turns each of SQLAlchemy's transactions into a savepoint.
    """
    try:
        outermost = connection.driver_connection._top_xact
        return outermost is not None and (
            outermost._state is outermost._state.__class__.FAILED
            or outermost is not adapted_transaction(connection)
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


def asyncpg_socket(driver: Any) -> Any:
    """Return a connection's socket."""
    return driver._transport.get_extra_info("socket")


def is_extendable(driver: Any) -> bool:
    """Exclude the proxy of asyncpg's own pool, whose transactions bypass it."""
    return issubclass(driver.__class__, sys.modules["asyncpg"].Connection)


@contextmanager
def extending(
    driver: Any, command: str, template: str
) -> Generator[Callable[[], bool], None, None]:
    """Extend asyncpg's next BEGIN or COMMIT. Yield a test of whether that happened.

    asyncpg sends both through execute(). If it stopped doing so, the hold would be
    taken after the claim, and the COMMIT would fail loudly.
    """
    ordinary = driver.__class__
    driver.__class__ = extended = _extended_class(ordinary, command, template)
    was_extended = False
    try:
        yield lambda: was_extended
    finally:
        was_extended = driver.__class__ is not extended
        driver.__class__ = ordinary


@cache
def _extended_class(ordinary: Any, command: str, template: str) -> type:
    async def execute(driver: Any, query: str, *args: object, **options: object) -> Any:
        if not query.startswith(command):
            return await ordinary.execute(driver, query, *args, **options)
        driver.__class__ = ordinary
        try:
            return await driver.execute(template.format(query))
        except Exception:
            if not driver.is_closed() and driver.is_in_transaction():
                await driver.execute("ROLLBACK")  # SQLAlchemy would not send one.
            raise

    return type(ordinary.__name__, (ordinary,), {"__slots__": (), "execute": execute})
