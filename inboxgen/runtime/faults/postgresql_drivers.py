"""Extracts the server's error report from the exceptions of PostgreSQL's drivers."""

from typing import NamedTuple

from . import package_of, raised_through

# pg8000, asyncpg and psycopg2 report a lost connection only in the error's text.
_DISCONNECT_MESSAGES = (
    "connection is closed",
    "connection already closed",
    "network error",
)
_ASYNCPG_CONNECTION_ERRORS = (
    "TargetServerAttributeNotMatched",  # No server matches target_session_attrs.
    "InternalClientError",  # The server closed an idle connection.
)


class ErrorFields(NamedTuple):
    """Fields of the server's error report. A field that was not sent is None."""

    sqlstate: str | None = None
    schema: str | None = None
    table: str | None = None
    constraint: str | None = None
    routine: str | None = None
    message: str | None = None


def error_fields(error: BaseException) -> ErrorFields:
    """Return the report in an exception of psycopg, psycopg2, asyncpg or pg8000."""
    match package_of(error):
        case "asyncpg":
            return _asyncpg_fields(error)
        case "pg8000":
            return _pg8000_fields(error)
        case _:
            return _psycopg_fields(error)


def is_connection_error(error: BaseException) -> bool:
    """Detect a failed connection, for which no server could send a SQLSTATE."""
    if str(error).endswith("parameters must be between 0 and 65535"):
        return False  # psycopg raises OperationalError for this too.
    symptoms = [
        any(base.__name__ == "OperationalError" for base in type(error).__mro__),
        isinstance(error.__cause__, OSError),  # pg8000 wraps the socket's error.
        type(error).__name__ in _ASYNCPG_CONNECTION_ERRORS,
        str(error).endswith(_DISCONNECT_MESSAGES),
    ]
    return any(symptoms)


def is_asyncpg_network_error(error: BaseException) -> bool:
    """Distinguish asyncpg's network errors from the handler's: both are OSError."""
    return isinstance(error, OSError) and any(
        module.partition(".")[0] == "asyncpg" for module, _ in raised_through(error)
    )


def _psycopg_fields(error: BaseException) -> ErrorFields:
    diagnostic = getattr(error, "diag", None)
    return ErrorFields(
        sqlstate=getattr(diagnostic, "sqlstate", None),
        schema=getattr(diagnostic, "schema_name", None),
        table=getattr(diagnostic, "table_name", None),
        constraint=getattr(diagnostic, "constraint_name", None),
        routine=getattr(diagnostic, "source_function", None),
        message=getattr(diagnostic, "message_primary", None),
    )


def _asyncpg_fields(error: BaseException) -> ErrorFields:
    return ErrorFields(
        sqlstate=getattr(error, "sqlstate", None),
        schema=getattr(error, "schema_name", None),
        table=getattr(error, "table_name", None),
        constraint=getattr(error, "constraint_name", None),
        routine=getattr(error, "server_source_function", None),
        message=getattr(error, "message", None),
    )


def _pg8000_fields(error: BaseException) -> ErrorFields:
    # A server error has a dict keyed by the protocol's field codes as its argument.
    # A client error has a string.
    if not error.args or not hasattr(error.args[0], "get"):
        return ErrorFields()
    report = error.args[0]
    return ErrorFields(
        sqlstate=report.get("C"),
        schema=report.get("s"),
        table=report.get("t"),
        constraint=report.get("n"),
        routine=report.get("R"),
        message=report.get("M"),
    )
