"""Helpers that derive stable identifiers, valid on every supported database."""

import hashlib
import re
from collections.abc import Iterable

# PostgreSQL silently truncates longer identifiers. MySQL allows 64 characters and SQL Server 128.
MAX_IDENTIFIER_BYTES = 63

# The default name of the table in which Alembic records the applied revision.
ALEMBIC_TABLE = "alembic_version"

# The folder of a generated package that holds the modules copied from `inboxgen/runtime/`. A standalone
# package has it too.
CORE_FOLDER = "_core"
# Every copy has this file, which tells it apart from a user's folder of the same name.
CORE_ATTRIBUTES = f"{CORE_FOLDER}/.gitattributes"

# With `runtime: library`: the runtime's import name, its distribution, and the generated module that checks it.
RUNTIME_PACKAGE = "inboxgen_runtime"
RUNTIME_DISTRIBUTION = "inboxgen-runtime"
REQUIRES_MODULE = "_requires.py"


def shorten(name: str, max_bytes: int = MAX_IDENTIFIER_BYTES) -> str:
    """Truncate a name longer than `max_bytes` in UTF-8, ending it with a hash so that it stays unique."""
    encoded = name.encode()
    if len(encoded) <= max_bytes:
        return name
    suffix = "_" + hashlib.sha256(encoded).hexdigest()[:8]
    prefix = encoded[: max_bytes - len(suffix)]
    # Drop a multibyte character that the truncation split.
    return prefix.decode(errors="ignore") + suffix


def default_name(table: str, column: str) -> str:
    """Return the name of a column's default constraint, which SQL Server needs in order to drop it."""
    return shorten(f"df_{table}_{column}")


def snake_case(name: str) -> str:
    """Convert `CreditRequested` or `credit-requested` to `credit_requested`."""
    spaced = re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", name)
    return re.sub(r"\W+", "_", spaced).strip("_").lower()


def pascal_case(name: str) -> str:
    """Convert `message_id` to `MessageId`."""
    return "".join(part[:1].upper() + part[1:] for part in re.split(r"[\W_]+", name) if part)


def unused_name(preferred: str, taken: Iterable[str]) -> str:
    """Return `preferred`, with a number appended if it is taken. Case is ignored, as on most databases."""
    folded = {name.casefold() for name in taken}
    name = preferred
    number = 1
    while name.casefold() in folded:
        number += 1
        name = shorten(f"{preferred}_{number}")
    return name


def alternatives(names: Iterable[str]) -> str:
    """List distinct names for a sentence, as in "a, b or c"."""
    *others, last = dict.fromkeys(names)
    return f"{', '.join(others)} or {last}" if others else last
