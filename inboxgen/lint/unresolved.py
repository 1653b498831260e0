"""Find the calls that may run the application's code, but that the tracer could not follow.

The list omits libraries, and packages that are not in the project. On an object of unknown type, it also omits a method
named like a built-in type's, a logger's or a query's, such as `get` or `info`, unless that receives the session.
"""

import ast
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from decimal import Decimal

from sqlalchemy import ColumnOperators, Connection, Result, Select
from sqlalchemy.orm import Query, Session

from inboxgen.diagnostics import Location
from inboxgen.lint import database
from inboxgen.lint.database import Transaction
from inboxgen.lint.effects import effect_of
from inboxgen.lint.parameters import declared_type, parameters_of
from inboxgen.lint.rules import short_name
from inboxgen.lint.tracer import Tracer
from inboxgen.lint.values import Call, Class, Function, Instance, Value

# These come from the standard library, but return the application's functions.
_INDIRECTION = re.compile(r"(getattr|super|globals|dict|next|functools\.partial|importlib\.import_module)\(\)")
# The type of a message, a query or a logger is rarely known, so their methods are recognized by name.
_DATA_TYPES = (str, bytes, dict, list, set, datetime, timedelta, Decimal, re.Pattern)
_LIBRARY_TYPES = (*_DATA_TYPES, Query, Result, Select, ColumnOperators)
_LOG_METHODS = ("debug", "info", "warning", "warn", "error", "exception", "critical", "log", "bind")
_LIBRARY_METHODS = {*_LOG_METHODS, "model_dump", *(name for kind in _LIBRARY_TYPES for name in dir(kind))}
# Importing AsyncSession needs greenlet, which is optional. These are the methods that it adds to those of Session.
_ASYNC_SESSION_METHODS = ("aclose", "close_all", "get_async_bind", "run_sync", "stream", "stream_scalars")
_SESSION_METHODS = {
    "cursor",
    "connect",
    "raw_connection",
    "executemany",
    *_ASYNC_SESSION_METHODS,
    *(name for kind in (Session, Connection) for name in dir(kind)),
}


@dataclass(frozen=True, order=True)
class UnresolvedCall:
    """A call whose code was not checked."""

    location: Location
    name: str
    receives_session: bool


def unresolved_calls(tracer: Tracer, transaction: Transaction, claim: Call | None = None) -> Iterator[UnresolvedCall]:
    """Yield those that receive the session or follow the claim. In a handler, every call follows the claim."""
    read = {scope.function for scope in tracer.callees.values()}
    library_objects = set(_library_parameters(tracer))
    follows_claim = claim is None
    for call in tracer.calls:
        follows_claim = follows_claim or call is claim
        receives_session = any(_is_session(given, transaction) for given in call.inputs)
        if isinstance(call.target, Function):
            is_unresolved = call.target.node not in read  # It is nested too deeply.
        else:
            is_unresolved = _may_be_application_code(call, transaction, library_objects, receives_session)
        if is_unresolved and (receives_session or follows_claim) and not _is_special_method(call):
            yield UnresolvedCall(call.scope.source.location(call.node), short_name(call.node.func), receives_session)


def _is_session(value: Value, transaction: Transaction) -> bool:
    return "" in (transaction.operation(value), database.joined_operation(value))


def _is_special_method(call: Call) -> bool:
    return isinstance(call.node.func, ast.Attribute) and call.node.func.attr.startswith("__")


def _library_parameters(tracer: Tracer) -> Iterable[Value]:
    """Yield the values of parameters whose type is a library's class, as in `request: Request`."""
    for scope in {call.scope for call in tracer.calls}:
        for parameter in parameters_of(scope):
            if scope.parent and parameter.arg in scope.variables:
                name = declared_type(parameter, scope.parent, tracer.fork()).name
                if "." in name and not name.startswith(("?", "typing", "collections.abc.")):
                    yield scope.variables[parameter.arg]


def _may_be_application_code(
    call: Call, transaction: Transaction, library_objects: set[Value], receives_session: bool
) -> bool:
    target = call.target
    if isinstance(target, Class) or effect_of(call):
        return False
    operation = transaction.operation(target)
    if operation is None:
        operation = database.joined_operation(target)
    if operation is not None:
        # What remains is a method of a loaded row.
        return "()." in operation and call.method not in _SESSION_METHODS | _LIBRARY_METHODS
    if not (target.name.startswith("?") or _INDIRECTION.match(target.name)):
        return False
    is_method = len(target.steps) > 1 and isinstance(target.steps[-1], str)
    if not (is_method and target.inputs):
        return True
    owner = target.inputs[0]
    is_on_session = transaction.other_session(target) or database.uses_supplied_session(call)
    if owner in library_objects or (is_on_session and call.method in _SESSION_METHODS):
        return False
    # A member that one of the application's classes lacks is inherited from a library.
    return receives_session or not (isinstance(owner, Class | Instance) or call.method in _LIBRARY_METHODS)
