"""The actions `list`, `show` and `check`, which only read."""

import json
import sys
from argparse import Namespace
from base64 import b64encode
from collections.abc import Iterable, Sequence
from typing import Any

import sqlalchemy as sa

from ...cli.advice import advised
from ...cli.output import is_terminal, print_note, table
from ...operations.status.alerts import count_alerts
from ...support import exact_json
from ...support.command_results import EXIT_UNHEALTHY, CommandError, CommandResult
from ...support.text import printable
from ..attempts.stored_errors import split_location
from ..headers import stored_headers, write_headers
from ..letter import Row, has_body
from ..status import MISMATCH, WAITING
from .arguments import given_filters
from .errors import is_unconfirmed
from .letters import pages
from .selection import Selection
from .with_letters import MessagesWithLetters

NONE_FOUND = "No dead letters found."
_NO_RESULT = "no result was reported"
_LISTED_ERROR_LENGTH = 60
_ROWS_ON_TERMINAL = 50
_SHOWN_LENGTH = 20_000  # --json and --raw do not truncate.
_LIST_FIELDS = (
    "id",
    "consumer",
    "message_key",
    "state",
    "reason",
    "attempts",
    "last_at",
    "error",
    "error_class",
)
_SHOWN_FIELDS = (*_LIST_FIELDS, "retries", "first_at", "body_size")
_CONTENT_FIELDS = ("headers", "body")


class Redactor:
    """Hides the fields of `show --redact` at any depth and in any letter case."""

    def __init__(self, fields: Iterable[str]) -> None:
        self._fields = {field.casefold() for field in fields}
        self.not_found = set(self._fields)

    def decode(self, content: bytes) -> object:
        """Parse JSON and hide the fields. Return other content as a string."""
        try:
            value = exact_json.loads(content)
            return self._redact(value) if self._fields else value
        except (ValueError, RecursionError):
            if self._fields:
                return "(redacted entirely, because it is not valid JSON)"
        return content.decode(errors="backslashreplace")

    def _redact(self, value: Any) -> object:
        match value:
            case {**fields}:
                return {
                    name: self._redact_field(str(name), item)
                    for name, item in fields.items()
                }
            case [*items]:
                return [self._redact(item) for item in items]
            case str() if value.lstrip().startswith(("{", "[", '"')):
                return self._redact_embedded(value)
            case _:
                return value

    def _redact_field(self, name: str, value: object) -> object:
        if name.casefold() not in self._fields:
            return self._redact(value)
        self.not_found.discard(name.casefold())
        return "(redacted)"

    def _redact_embedded(self, text: str) -> str:
        """Redact JSON that an envelope, such as that of SNS, holds in a string."""
        try:
            return exact_json.dumps(
                self._redact(exact_json.loads(text)), ensure_ascii=False
            )
        except ValueError:
            has_name = any(field in text.casefold() for field in self._fields)
            has_escapes = "\\u" in text or "\\/" in text  # They can spell a name.
            return "(redacted)" if has_name or has_escapes else text


class LetterViews:
    """Reports on the dead letters of an inbox."""

    def __init__(self, messages: MessagesWithLetters) -> None:
        self._messages = messages
        self._store = messages.letters.store

    def list_matching(
        self, connection: sa.Connection, options: Namespace
    ) -> CommandResult:
        """Return a table of the failed messages that match the filters."""
        ids = Selection(connection, self._messages, options).ids(connection)
        is_limited = is_terminal(sys.stdout) and not (options.json or options.all)
        listed_ids = ids[:_ROWS_ON_TERMINAL] if is_limited else ids
        rows: list[dict[str, Any]] = []
        for page in pages(listed_ids):
            rows += self._find(connection, _LIST_FIELDS, page)
        text = table([_as_listed(row) for row in rows]) or describe_empty(options)
        if hidden := len(ids) - len(listed_ids):
            text += (
                f"\n{hidden:,} of {len(ids):,} rows are hidden. "
                f"Pass --all or a filter, or run {advised('dead-letters summary')}."
            )
        backlogs = describe_backlogs(connection, self._messages, options)
        return CommandResult(rows, "\n".join([text, *backlogs]))

    def check(self, connection: sa.Connection, tolerated: int) -> CommandResult:
        """Count the failed messages that need review, and the late webhook requests."""
        alerts = count_alerts(self._messages.find(connection))
        backlogs = self._messages.backlogs(connection)
        data = {"dead": alerts.dead, "failing": alerts.failing, "max": tolerated}
        lines = [
            f"{alerts.dead:,} dead letters",
            *alerts.describe_failing(),
            *backlogs.describe(),
        ]
        is_healthy = alerts.dead + alerts.failing <= tolerated and not backlogs.late
        return CommandResult(data | backlogs.as_json(), "\n".join(lines), is_healthy)

    def show(self, connection: sa.Connection, options: Namespace) -> CommandResult:
        """Return the details of the selected dead letters."""
        fields = _SHOWN_FIELDS + _CONTENT_FIELDS if options.body else _SHOWN_FIELDS
        rows = self._find(connection, fields, options.ids, in_detail=True)
        if options.body:
            for row in rows:
                self._decode_content(row, options.redact)
        text = "\n\n".join(map(_format_details, rows)) or NONE_FOUND
        return CommandResult(rows, text, ok=len(rows) == len(options.ids))

    def show_raw(self, connection: sa.Connection, ids: Sequence[int]) -> CommandResult:
        """Return the content exactly as it was received, so that it can be resent."""
        rows = self._messages.letters.select(connection, self._store.column.keys(), ids)
        if missing := set(ids).difference(row["id"] for row in rows):
            raise CommandError(
                f"dead letter {min(missing)} not found. "
                f"Run {advised('dead-letters list')}.",
                EXIT_UNHEALTHY,
            )
        data = [self._raw_json(row) for row in rows]
        return CommandResult(data, "", raw=rows[0]["body"])

    def _find(
        self,
        connection: sa.Connection,
        fields: Sequence[str],
        ids: Sequence[int],
        *,
        in_detail: bool = False,
    ) -> list[dict[str, Any]]:
        """Read `fields`, the error's location and the status of these rows."""
        rows = self._messages.letters.select(connection, fields, ids)
        found = self._messages.find_letters(connection, ids)
        statuses = {status.letter.id: status for status in found if status.letter}
        rows = [row for row in rows if row["id"] in statuses]
        for row in rows:
            status = statuses[row["id"]]
            if is_unconfirmed(row, status.marker):
                if in_detail:
                    row["unconfirmed_error"] = _describe_error(row)
                row["error"] = row["error_class"] = None
            row["error"], row["location"] = split_location(row["error"])
            row["status"] = status.state
        return rows

    def _decode_content(self, row: dict[str, Any], hidden: Sequence[str]) -> None:
        """Replace a row's headers and body with their values, except `hidden` ones."""
        # An earlier release may have stored a credential.
        headers = self._store.header_filter.without_credentials(
            json.loads(row["headers"])
        )
        redactor = Redactor(hidden)
        row["headers"] = redactor.decode(json.dumps(headers).encode())
        row["body"] = redactor.decode(row["body"])
        if redactor.not_found:
            missing = printable(", ".join(sorted(redactor.not_found)))
            print_note(f"{row['id']}: --redact found no field named {missing}")

    def _raw_json(self, row: Row) -> dict[str, object]:
        if not has_body(row):
            raise CommandError(
                f"the body of {row['id']} was too large to store. "
                "Get it from the broker."
            )
        # An earlier release may have stored a credential.
        headers = self._store.header_filter.without_credentials(stored_headers(row))
        if row["raw_headers"] is not None:
            headers = json.loads(write_headers(headers))
        body = b64encode(row["body"]).decode()
        return {"id": row["id"], "headers": headers, "body": body}


def describe_backlogs(
    connection: sa.Connection, messages: MessagesWithLetters, options: Namespace
) -> list[str]:
    """Report waiting requests, so that "no dead letters" does not suggest "no work"."""
    backlogs = messages.backlogs(connection)
    return (backlogs.of(options.consumer) if options.consumer else backlogs).describe()


def describe_empty(options: Namespace) -> str:
    """Describe a result without rows. After a mistyped filter, there may be many."""
    if given_filters(options):
        return "No dead letters match the filters."
    return NONE_FOUND


def _as_listed(row: Row) -> Row:
    """Merge the error's class and the start of its text into one cell."""
    cells = dict(row)
    del cells["location"]
    _, _, class_name = (cells.pop("error_class") or "").rpartition(".")
    first_line, _, _ = (row["error"] or "").partition("\n")
    parts = (class_name, first_line[:_LISTED_ERROR_LENGTH])
    error = ": ".join(part for part in parts if part)
    cells["error"] = _NO_RESULT if _lacks_result(row) else error
    return cells


def _describe_error(row: Row) -> str:
    text, location = split_location(row["error"])
    description = ": ".join(part for part in (row["error_class"], text) if part)
    return f"{description} (at {location})" if location else description


def _format_details(row: Row) -> str:
    details = dict(row)
    if _lacks_result(row):
        details["error"] = _NO_RESULT
        del details["error_class"]
    return "\n".join(
        f"{name}: {printable(value, _SHOWN_LENGTH)}"
        for name, value in details.items()
        if name != "location" or value
    )


def _lacks_result(row: Row) -> bool:
    """Return whether an attempt has begun, and the row has nothing on how it ended."""
    return row["error"] is None and row["reason"] not in (MISMATCH, WAITING)
