"""Extracts the error number and text from the exceptions of SQL Server's drivers."""

import re

from . import package_of

_DB_LIBRARY_TIMEOUT = 20003
_CONNECTION_LOST = 10054  # Used for client errors, which have no server error number.
# Before 1.19, mssql-python reports no error number. It is inferred from the driver's
# error category, or else from the start of the server's English message.
CONSTRAINT_VIOLATION = 2627
_DRIVER_ERRORS = {
    "Integrity constraint violation": CONSTRAINT_VIOLATION,
    "Serialization failure": 1205,
    "Base table or view not found": 208,
    "Column not found": 207,
    "Client unable to establish connection": 53,
    "Invalid authorization specification": 18456,
    "Connection not open": 10054,
    "Server rejected the connection": 10054,
    "Connection failure during transaction": 10054,
    "Communication link failure": 10054,
    "Disconnect error": 10054,
    "Timeout expired": 10060,
    "Connection timeout expired": 10060,
}
_SERVER_ERRORS = {
    "Lock request time out period exceeded": 1222,
    "Snapshot isolation transaction aborted due to update conflict": 3960,
    "Snapshot isolation transaction failed in database '.*' because the object": 3961,
    "The current transaction attempted to update a record that has been": 41302,
    "The current transaction failed to commit due to a ": 41305,
    "The (SELECT|INSERT|UPDATE|DELETE) permission was denied on the ": 229,
    "There is insufficient (system )?memory ": 701,
    "A timeout occurred while waiting for memory resources ": 8645,
    "The instance of the SQL Server Database Engine cannot obtain a LOCK ": 1204,
    "Could not allocate (space for object|a new page for database) ": 1105,
    "The elastic pool has reached its storage limit": 1132,
    "The transaction log for database ": 9002,
    "Failed to update database ": 3906,
    "Database '.*' (is being recovered|has not been recovered yet)": 922,
    "The target database.* is (participating )?in an availability group": 976,
    "Unable to access (availability )?database ": 983,
    "SHUTDOWN is in progress": 6005,
    "Cannot continue the execution because the session is in the kill state": 596,
    "Could not find database ID ": 615,
    "Database '.*' cannot be opened": 926,
    "Cannot open database ": 4060,
    "Login failed for user ": 18456,
    "Could not find prepared statement with handle ": 8179,
    "Resource ID ?: [0-9]+": 10928,
    "The service has encountered an error processing your request": 40197,
    "The service is currently busy": 40501,
    "The database .*has reached its size quota": 40544,
    "(The session has been|Session is) terminated because ": 40550,
    "Database '.*' on server '.*' is not currently available": 40613,
    "Cannot process (create or update )?request": 49918,
}
_STEP_PREFIX = re.compile(r"^[A-Za-z ]+: (?=\[)")  # "Executing parameters: ", from 1.19
_VENDOR_PREFIX = re.compile(r"^(?:\[[^\]]*\])*")  # [Microsoft][SQL Server]
# For a failed BEGIN or COMMIT, pymssql has the number only inside its text.
_FAILED_BEGIN_OR_COMMIT = re.compile(r"Cannot \w+ transaction: \((\d+),")
# These keywords identify other integrity errors, and are never translated.
_NOT_UNIQUE = re.compile(
    r"\b(?:NULL|FOREIGN KEY|CHECK|REFERENCE|CREATE UNIQUE INDEX)\b"
)


def number_and_text(error: BaseException) -> tuple[int, str]:
    """Parse an exception of pyodbc, pymssql or mssql-python."""
    match package_of(error):
        case "pyodbc":
            return _parse_pyodbc(error)
        case "pymssql":
            return _parse_pymssql(error)
        case _:
            return _parse_mssql_python(error)


def is_client_timeout(error: BaseException) -> bool:
    """Detect that the driver stopped waiting, for either a query or a login."""
    match package_of(error):
        case "pyodbc":
            return error.args[:1] == ("HYT00",)
        case "pymssql":
            number, _ = _parse_pymssql(error)
            return number == _DB_LIBRARY_TIMEOUT
        case _:
            return getattr(error, "driver_error", "") == "Timeout expired"


def _parse_pyodbc(error: BaseException) -> tuple[int, str]:
    """Return the error's number and text, which ends like "(2627) (SQLExecDirectW)"."""
    arguments = (*error.args, "", "")  # Some exceptions have fewer than two arguments.
    sqlstate = str(arguments[0])
    text = str(arguments[1])
    # A connection error, a timeout, or a failure to reconnect.
    if sqlstate.startswith(("08", "HYT", "IMC")):
        return _CONNECTION_LOST, text
    numbers: list[str] = re.findall(r"\((-?\d+)\) \(SQL\w+\)", text)
    # Use the last match: the duplicate value comes earlier, and could imitate a number.
    number = int(numbers[-1]) if numbers else 0
    return number, text


def _parse_pymssql(error: BaseException) -> tuple[int, str]:
    """Return the error's number and text, which may be nested in its first argument."""
    parts: tuple[object, ...] = error.args
    if parts and isinstance(parts[0], tuple):
        parts = error.args[0]
    number = next((part for part in parts if isinstance(part, int)), 0)
    text = next((part for part in parts if isinstance(part, str | bytes)), "")
    if isinstance(text, bytes):
        text = text.decode(errors="replace")
    elif failure := _FAILED_BEGIN_OR_COMMIT.match(text):
        number = int(failure[1])
    return number, text


def _parse_mssql_python(error: BaseException) -> tuple[int, str]:
    """Return the error's number, or 0 if it is unknown, and its text."""
    text = _STEP_PREFIX.sub("", getattr(error, "ddbc_error", ""))
    category = getattr(error, "driver_error", "")
    if "SQLSTATE code: IMC" in category:  # The driver could not reconnect.
        return _CONNECTION_LOST, text
    inferred = _DRIVER_ERRORS.get(category, 0)
    reported: int | None = getattr(error, "native_error", None)
    if inferred == CONSTRAINT_VIOLATION:
        before_value = text.partition("(")[0]
        if _NOT_UNIQUE.search(before_value):
            inferred = 0
        return reported or inferred, text
    # The category comes first: a connection error has the operating system's number.
    return inferred or reported or _number_of_english_message(text), text


def _number_of_english_message(text: str) -> int:
    message = _VENDOR_PREFIX.sub("", text)
    for pattern, number in _SERVER_ERRORS.items():
        if re.match(pattern, message):
            return number
    return 0
