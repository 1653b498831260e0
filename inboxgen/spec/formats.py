"""String formats used in specs: names, types, durations and versions.

The patterns also appear in the JSON Schema, so they use only syntax common to Python, Rust and ECMAScript.
"""

from dataclasses import dataclass
from datetime import timedelta

from inboxgen.model import FIELD_TYPES, KEY_KINDS


@dataclass(frozen=True, slots=True)
class Format:
    """A string pattern and its diagnostic. `what` completes the sentence "`x` is not ..."."""

    pattern: str
    code: str
    what: str
    fix: str
    words: tuple[str, ...] = ()
    why: str = ""


def _key_type_format() -> Format:
    plain = "|".join(name for name, kind in KEY_KINDS.items() if not kind.has_length)
    with_length = "|".join(name for name, kind in KEY_KINDS.items() if kind.has_length)
    *spellings, last = (f"{name}(N)" if kind.has_length else name for name, kind in KEY_KINDS.items())
    return Format(
        rf"^({plain}|({with_length})\([1-9][0-9]{{0,4}}\))$",
        "E206",
        "a valid key column type",
        f"use {', '.join(spellings)} or {last}; N is the maximum length, as in string(200)",
        tuple(map(str, KEY_KINDS)),
    )


def _field_type_format() -> Format:
    patterns: list[str] = []
    spellings: list[str] = []
    for name, field_type in FIELD_TYPES.items():
        if arguments := field_type.arguments:
            patterns.append(rf"{name}(\({arguments.pattern}\))?")
            spellings += [name, f"{name}({arguments.shown})"]
        else:
            patterns.append(name)
            spellings.append(name)
    return Format(
        rf"^({'|'.join(patterns)}|[A-Z][A-Za-z0-9_]*)\??$",
        "E207",
        "a valid message field type",
        f"use {', '.join(spellings)} or a capitalized message name; "
        "write a list as [string], and append `?` for an optional field",
        tuple(FIELD_TYPES),
    )


INBOX = Format(
    "^[A-Za-z][A-Za-z0-9_-]{0,62}$",
    "E209",
    "a valid inbox name",
    "start with a letter and use at most 63 letters, digits, `_` and `-`",
)
CONSUMER = Format(
    "^[A-Za-z][A-Za-z0-9_.-]{0,199}$",
    "E209",
    "a valid consumer name",
    "start with a letter and use at most 200 letters, digits, `_`, `-` and `.`; `stored_as` allows other names",
)
NAME = Format(
    "^[A-Za-z][A-Za-z0-9_]*$",
    "E209",
    "a valid identifier",
    "start with a letter and use only letters, digits and `_`",
)
KEY_TYPE = _key_type_format()
EXTRA_TYPE = Format(
    r"^string\([1-9][0-9]{0,4}\)$",
    "E336",
    "a valid extra column type",
    "use string(N), as in string(100), without `?`; convert other values to strings",
    why="an extra column is a nullable string with a length, so that any value can be truncated and escaped to fit",
)
FIELD_TYPE = _field_type_format()
OPTIONAL_LIST_FIX = "write an optional list as in `{type: [string], optional: true}`"
_DOTTED_NAME = r"[A-Za-z_][A-Za-z0-9_]*(\.[A-Za-z_][A-Za-z0-9_]*)*"
# The groups distinguish this pattern from PARSER's, because a format is looked up by its pattern.
FLASK_APP = Format(
    rf"^({_DOTTED_NAME}):({_DOTTED_NAME})(\(.*\))?$",
    "E209",
    "a valid import path",
    "write MODULE:NAME, as in `wsgi:app`, `shop:create_app` or `shop:create_app('production')`",
)
APP_OBJECT = Format(
    f"^({_DOTTED_NAME}):({_DOTTED_NAME})$",
    "E209",
    "a valid import path",
    "write MODULE:NAME, as in `shop.db:SessionLocal` or `shop:db.session`",
)
PARSER = Format(
    f"^{_DOTTED_NAME}:{_DOTTED_NAME}$",
    "E209",
    "a valid import path",
    "name your own class as in `shop.events:Refunded`, or list the fields as in `{account_id: uuid, note: text}`",
)
DURATION = Format(
    "^[0-9]{1,6}[smhdw]$",
    "E208",
    "a valid duration",
    "use an integer followed by s, m, h, d or w, such as 30s, 5m or 14d",
)
FOREVER = "forever"
LIFETIME = Format(f"^([0-9]{{1,6}}[smhdw]|{FOREVER})$", DURATION.code, DURATION.what, f"{DURATION.fix}, or `{FOREVER}`")
PYTHON = Format(
    r"^3\.(1[1-9]|[2-9][0-9])$",
    "E212",
    "a supported Python version",
    'use "3.11" or later, in quotes',
)
EPOCH = Format(
    "^[!-.0-~]{1,40}$",
    "E213",
    "a valid epoch",
    "use at most 40 printable ASCII characters, without spaces or `/`",
)
PATH = Format(
    r"^((body|whole_body|key)(\.[^.\[\]\x00-\x1f]+)*|header\.[!-~]+|property\.[A-Za-z0-9_-]+)$",
    "E214",
    "a valid path",
    "use `body`, `body.FIELD.FIELD`, `whole_body.FIELD`, `header.NAME`, `property.NAME`, `key` or `key.FIELD`;"
    " write an index as in `body.lines.0`",
)
SIZE = Format(
    "^[1-9][0-9]{0,8} ?(B|[KMG]i?B)$",
    "E215",
    "a valid size",
    "use a positive integer followed by B, KB, MB, GB, KiB, MiB or GiB, such as 32MiB",
)

FORMATS = {
    form.pattern: form
    for form in (
        NAME,
        INBOX,
        CONSUMER,
        KEY_TYPE,
        EXTRA_TYPE,
        FIELD_TYPE,
        APP_OBJECT,
        FLASK_APP,
        PARSER,
        DURATION,
        LIFETIME,
        PYTHON,
        EPOCH,
        PATH,
        SIZE,
    )
}

_MAX_DURATION_COUNT = 999_999
_SECONDS_PER_UNIT = {"s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}
_BYTES_PER_UNIT = {"B": 1, "KB": 10**3, "MB": 10**6, "GB": 10**9, "KiB": 2**10, "MiB": 2**20, "GiB": 2**30}


def size(text: str) -> int:
    """Convert a size such as `32MiB` to bytes. The text must match SIZE."""
    unit = text.lstrip("0123456789 ")
    return int(text.removesuffix(unit)) * _BYTES_PER_UNIT[unit]


def duration(text: str) -> timedelta:
    """Parse a duration such as `5m`. The text must match DURATION."""
    return timedelta(seconds=int(text[:-1]) * _SECONDS_PER_UNIT[text[-1]])


def duration_literal(span: timedelta, *, round_up: bool = False) -> str:
    """Format a duration as a spec accepts it, in one unit. It is rounded only if it would have too many digits."""
    count = int(span.total_seconds())
    for unit, per_next_unit in (("s", 60), ("m", 60), ("h", 24)):
        quotient, remainder = divmod(count, per_next_unit)
        if remainder and count <= _MAX_DURATION_COUNT:
            return f"{count}{unit}"
        count = quotient + 1 if remainder and round_up else quotient
    return f"{count}d"


def format_duration(span: timedelta) -> str:
    """Format a duration in days, hours, minutes and seconds, such as `66d 1h 40m`."""
    seconds = int(span.total_seconds())
    parts = []
    for unit in "dhms":
        count, seconds = divmod(seconds, _SECONDS_PER_UNIT[unit])
        if count:
            parts.append(f"{count}{unit}")
    return " ".join(parts) or "0s"
