"""The generated code's tests of a connection's database, which are omitted where the spec decides the result.

In a template, a call block takes the place of the `if` line:

    {% call run_time.if_on("mssql", and_="is_stored(connection, consumer, key)") %}
        return False
    {% endcall %}

Jinja passes the block's body as `caller`.
"""

from __future__ import annotations

import textwrap
from collections.abc import Callable
from dataclasses import dataclass

_INDENT = "    "


@dataclass(frozen=True)
class Dispatch:
    """Writes the tests for a spec with these `databases`."""

    databases: tuple[str, ...]

    def is_on(self, database: str, connection: str = "connection") -> str:
        """Return the bare test. It compares one dialect name, so "mysql" would miss a mariadb:// URL."""
        return f'{connection}.dialect.name == "{database}"'

    def if_on(self, database: str, *, and_: str = "", connection: str = "connection", caller: Callable[[], str]) -> str:
        """Return code that runs the body on `database`, provided that the condition `and_` is true."""
        conditions = [self.is_on(database, connection)] if len(self.databases) > 1 else []
        if and_:
            conditions.append(and_)
        return _if_statement(" and ".join(conditions), caller())

    def if_not_on(self, database: str, *, or_: str = "", caller: Callable[[], str]) -> str:
        """Return code that runs the body on every other database, and on this one if the condition `or_` is true."""
        if database not in self.databases:
            return _if_statement("", caller())
        conditions = [f'connection.dialect.name != "{database}"'] if len(self.databases) > 1 else []
        if or_:
            conditions.append(or_)
        return _if_statement(" or ".join(conditions), caller()) if conditions else ""


def _if_statement(condition: str, body: str) -> str:
    """Put an `if` above the indented `body`. Without a condition, move the body out by one level instead."""
    body_margin = body.removesuffix(body.lstrip(" "))
    margin = body_margin.removesuffix(_INDENT)
    if condition:
        return f"{margin}if {condition}:\n{body}"
    return textwrap.indent(textwrap.dedent(body), margin)
