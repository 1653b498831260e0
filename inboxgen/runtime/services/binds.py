"""Raises if a service's statement belongs in another database than the marker.

A service sends everything to the marker's connection, where a table of the same name
would silently take the statement. A factory's plain `bind` does not count, because
tests and tenants often give the request's session another one.
"""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, NoReturn

import sqlalchemy as sa
from sqlalchemy.orm import Session
from sqlalchemy.sql import visitors

from ..claims.errors import AtomicityError
from ..claims.sqlalchemy_internals import binds_of

_OTHER_DATABASE = (
    "a service uses {what}, which its session binds to another database than the "
    "marker's, but a service has only the marker's connection. Use a session of its "
    "own for that statement, as in `with SessionLocal() as other:`. What that session "
    "commits is permanent, so a retry repeats it."
)
_GetBind = Callable[..., sa.Engine | sa.Connection]


class Binds:
    """Knows where a service's statements would go without the inbox."""

    def __init__(
        self,
        session: Session,
        outer: Session,
        connection: sa.Connection,
        marker: Mapping[str, Any],
    ) -> None:
        """Call this before `session` is moved to `connection`."""
        self._session = session
        # Each `get_bind` to ask, with the engines that mean the marker's database.
        self._routers: list[tuple[_GetBind, list[sa.Engine]]] = []
        self._routers.append((outer.get_bind, [connection.engine]))
        get_bind = type(session).get_bind
        if get_bind is not type(outer).get_bind or binds_of(session) != binds_of(outer):
            own: _GetBind = partial(get_bind, session)
            homes = [connection.engine]
            if get_bind is Session.get_bind and (home := _ask(own, **marker)):
                homes.append(home)
            self._routers.append((own, homes))

    def enforce(self, refuse: Callable[[str], NoReturn]) -> None:
        """Call `refuse` for each statement of the session that belongs elsewhere."""
        before_get_bind(self._session, partial(self._check, refuse))

    def _check(
        self,
        refuse: Callable[[str], NoReturn],
        mapper: Any = None,
        clause: Any = None,
        **options: Any,
    ) -> None:
        options["mapper"] = mapper
        for get_bind, homes in self._routers:
            if _is_among(_ask(get_bind, clause=clause, **options), homes):
                continue
            # A replica has the same tables, and a write would go to the primary.
            for table in _tables(mapper, clause):
                primary = _ask(get_bind, clause=sa.update(table), **options)
                if not _is_among(primary, homes):
                    what = f"the table {table.name}" if table.name else "a statement"
                    refuse(_OTHER_DATABASE.format(what=what))


def before_get_bind(session: Session, listener: Callable[..., None]) -> None:
    """Pass `listener` the arguments of get_bind(), which precedes every statement."""
    get_bind = session.get_bind

    def notify_and_get_bind(*args: Any, **options: Any) -> object:
        listener(*args, **options)
        return get_bind(*args, **options)

    vars(session)["get_bind"] = notify_and_get_bind


def _ask(get_bind: _GetBind, **options: Any) -> sa.Engine | None:
    """Return None if the session has no answer, as outside a Flask context."""
    try:
        return get_bind(**options).engine
    except AtomicityError:
        raise  # The outer session is a service's too.
    except Exception:
        return None


def _is_among(engine: sa.Engine | None, homes: list[sa.Engine]) -> bool:
    return engine is None or engine in homes or _place(engine) in map(_place, homes)


def _place(engine: sa.Engine) -> tuple[object, ...]:
    schemas = engine.get_execution_options().get("schema_translate_map")
    return engine.url.host, engine.url.port, engine.url.database, schemas


def _tables(mapper: Any, clause: Any) -> list[Any]:
    source = clause if mapper is None else sa.inspect(mapper).local_table
    parts: list[Any] = [*visitors.iterate(source)]
    tables = [part for part in parts if issubclass(part.__class__, sa.TableClause)]
    return tables or [sa.table("")]
