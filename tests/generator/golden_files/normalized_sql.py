"""Normalize SQL, so that an executed statement can be compared with a generated file."""

import re

from tests.support.scripts import without_defaults

# The first form is an item of a list on MySQL, which BinaryText renders at execution.
_PARAMETER = re.compile(r"(?<=UNHEX\()'[0-9a-f]*'|%\([^)]*\)s|%s|\?|(?<!:):\w[\w\"]*")
_CAST = re.compile(r"::\w+")
# Only migrations need named default constraints, so the models do not name them.
_NAMED_DEFAULT = re.compile(r"CONSTRAINT \S+ (?=DEFAULT)")
# The models let SQLAlchemy quote key names, which it does only when necessary.
_NEEDLESS_QUOTES = re.compile(r"[\"`\[]([a-z_][a-z0-9_]*)[\"`\]]")


def normal(sql: str) -> str:
    plain = _CAST.sub("", _NAMED_DEFAULT.sub("", without_defaults(sql)))
    return " ".join(_NEEDLESS_QUOTES.sub(r"\1", _PARAMETER.sub("?", plain)).split())
