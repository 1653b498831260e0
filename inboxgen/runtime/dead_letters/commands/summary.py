"""The action `summary`, which counts dead letters by consumer and error."""

from argparse import Namespace
from collections import defaultdict
from collections.abc import Sequence
from typing import Any

import sqlalchemy as sa

from ...cli.output import table
from ...support.command_results import CommandResult
from ..letter import Row
from ..status import DEAD
from .selection import Selection
from .views import describe_backlogs, describe_empty
from .with_letters import MessagesWithLetters

_FIELDS = ("consumer", "error_class", "reason", "state", "last_at")


def summarize(
    connection: sa.Connection, messages: MessagesWithLetters, options: Namespace
) -> CommandResult:
    """Count the rows that match the filters. The largest group comes first."""
    groups: defaultdict[tuple[str, str], list[Row]] = defaultdict(list)
    for letter in Selection(connection, messages, options).rows(connection, _FIELDS):
        # A crash or a mismatch has no exception.
        error = (letter["error_class"] or letter["reason"]).removeprefix("builtins.")
        groups[letter["consumer"], error].append(letter)
    rows = [
        {"consumer": consumer, "error": error} | _add_up(letters)
        for (consumer, error), letters in sorted(groups.items())
    ]
    rows.sort(key=lambda row: row["dead"] + row["failing"], reverse=True)
    lines = [table(rows) or describe_empty(options)]
    lines += describe_backlogs(connection, messages, options)
    return CommandResult(rows, "\n".join(lines))


def _add_up(letters: Sequence[Row]) -> dict[str, Any]:
    dead = sum(letter["state"] == DEAD for letter in letters)
    return {
        "dead": dead,
        "failing": len(letters) - dead,
        "oldest": min(letter["last_at"] for letter in letters),
        "newest": max(letter["last_at"] for letter in letters),
    }
