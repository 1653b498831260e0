"""Interpret the value of `--table`, in which a dot can separate the schema or be part of a name."""

import re

from inboxgen.adoption import AdoptionError
from inboxgen.names import ALEMBIC_TABLE

_PART = r'"(?:[^"]|"")+"|`(?:[^`]|``)+`|\[(?:[^\]]|\]\])+\]|[^."`\[]+'
_SQL_NAME = re.compile(rf"(?:({_PART})\.)?({_PART})")


def readings(text: str) -> list[tuple[str, str]]:
    """Return each (schema, name) that the text could mean. The schema is empty if none is given."""
    found = [("", text)]
    found += [(text[: dot.start()], text[dot.end() :]) for dot in re.finditer(r"(?<=.)\.(?=.)", text)]
    if match := _SQL_NAME.fullmatch(text):
        found.append((_unquoted(match[1] or ""), _unquoted(match[2])))
    return list(dict.fromkeys(found))


def reject_alembic_table(name: str) -> None:
    """Raise for Alembic's version table, whose single unique column would pass for a message id."""
    if name.casefold() == ALEMBIC_TABLE:
        raise AdoptionError(
            f"{name} is Alembic's version table. Pass --table with the table that records your processed messages."
        )


def spelling(schema: str, name: str) -> str:
    """Return the value of `--table` for a table, with quotes around a part that contains a dot."""
    return ".".join(quoted(part) if "." in part else part for part in (schema, name) if part)


def quoted(name: str) -> str:
    """Put a name in double quotes."""
    return '"' + name.replace('"', '""') + '"'


def _unquoted(part: str) -> str:
    if not part.startswith(('"', "`", "[")):
        return part
    return part[1:-1].replace(part[-1] * 2, part[-1])
