"""Rejects a driver on which the installed SQLAlchemy cannot count a claim's rows."""

from collections.abc import Mapping

import sqlalchemy as sa

from ..claims.database import (
    SQLALCHEMY_FOR_ALL_DRIVERS,
    SQLALCHEMY_VERSION,
    Driver,
    dotted,
)
from ..claims.errors import AtomicityError


def check_driver(drivers: Mapping[str, Driver], dialect: sa.Dialect) -> None:
    """Raise AtomicityError if the driver needs a newer version of SQLAlchemy."""
    if SQLALCHEMY_VERSION >= SQLALCHEMY_FOR_ALL_DRIVERS:
        return
    version = drivers.get(dialect.driver, Driver()).minimum_sqlalchemy
    if version > SQLALCHEMY_VERSION:
        raise AtomicityError(
            f"the driver {dialect.driver} requires SQLAlchemy {dotted(version)} or "
            "later. Upgrade SQLAlchemy.",
            misconfigured=True,
        )
