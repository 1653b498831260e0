"""What a column's name suggests. The patterns are for names in lower case and without separators, best match first."""

import re
from collections.abc import Iterable, Sequence

from inboxgen.adoption.table import Column
from inboxgen.names import snake_case

MESSAGE_ID = (
    "(message|msg)(id|uuid|key)",
    ".*(event|message|command|delivery|webhook|notification)(id|uuid|guid|key)",
    "(idempotency|dedup|dedupe|deduplication)(key|id)",
    "(request|external)id",
)
EVENT_TYPE = (
    "(event|message|msg)(type|name|kind)",
    ".*(event|message|msg|command|webhook|notification)(type|name|kind)",
    "type|kind|topic",
)
_DOCUMENT = (".*(payload|body|content|data|headers|json)",)
CONSUMER = ("(consumer|handler|subscriber|subscription|processor|listener)(id|name|type|group)?", "contextkey|groupid")
CERTAIN_CONSUMER = ("(consumer|handler)(id|name|type|group)?|contextkey",)

_TIME_SUFFIX = "(at|on|time|date|timestamp|ts)?(utc)?"
FINISHED = "(processed|consumed|handled|completed|finished|done)"
PROCESSED_AT = (FINISHED + _TIME_SUFFIX,)
RECEIVED_AT = (f"(received|created|creation|inserted|seen){_TIME_SUFFIX}", "timestamp|time")
UNRELATED_TIME = (".*(creat|receiv|updat|modif|expir|occur|sent|publish|event|message|keep|timestamp).*",)

# These are broad because a missed column would make failed messages count as processed.
FAILURE_DETAILS = ".*(error|exception|failure|failed.).*"
STATUS = (
    ".*(status|state)",
    ".*status.*|state(code|id|name)|.*(outcome|result)(code)?",
    f".*({FINISHED}|complete|completion|success(ful)?|succeeded|failed){_TIME_SUFFIX}",
    FAILURE_DETAILS,
)
WORK_IN_PROGRESS = (".*(attempt|retry|tries|locked|claimed|pending|processing|progress).*|lease.*|stage|phase",)


def matching(columns: Sequence[Column], patterns: Iterable[str]) -> list[Column]:
    """Return the columns whose names match one of the patterns, best match first."""
    matches: list[Column] = []
    for pattern in patterns:
        matches += [column for column in columns if column not in matches and re.fullmatch(pattern, _plain(column))]
    return matches


def best_match(columns: Sequence[Column], patterns: Iterable[str]) -> Column | None:
    """Return the column whose name matches best, if any does."""
    return next(iter(matching(columns, patterns)), None)


def holds_document(column: Column) -> bool:
    """Return whether the column seems to hold a message's content, of which the id would be only a part."""
    is_named_so = (column.is_text or column.is_binary) and bool(matching([column], _DOCUMENT))
    return is_named_so or column.type in ("json", "jsonb", "xml")


def _plain(column: Column) -> str:
    return snake_case(column.name).replace("_", "")
