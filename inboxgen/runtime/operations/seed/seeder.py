"""Copies one page of the source table into the inbox."""

from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import UTC, datetime
from typing import Any, NamedTuple

import sqlalchemy as sa

from ...claims.database import KeyParameter
from ...inbox.definition import InboxDefinition, Key
from ...support.dialects import dialect_name
from ...support.placeholders import accepting_placeholders
from ...support.queries import ago
from .source import Position, Source
from .values import to_string, to_time

PAGE_SIZE = 1000
_MAX_PARAMETERS = 2000  # Drivers limit their number in a statement.

_MarkerKey = tuple[object, ...]  # The values of the inbox's unique key.


class Seeded(NamedTuple):
    """The number of source rows that were read, in total and by outcome."""

    rows: int = 0
    copied: int = 0
    missing: int = 0  # Replaces `copied` when verifying.
    present: int = 0  # The marker exists, or the row repeats another.
    unprocessed: int = 0
    invalid_key: int = 0
    unknown_consumer: int = 0
    undated: int = 0  # Rows whose time is unusable. They have an outcome too.
    examples: tuple[str, ...] = ()  # Of invalid keys and unknown consumers.

    @property
    def is_complete(self) -> bool:
        """Whether every processed row that was read has a marker."""
        return not (self.missing or self.invalid_key or self.unknown_consumer)


class CopiedPage(NamedTuple):
    """The end of a page, and its part of the fields of Seeded."""

    end: Position
    counts: Counter[str]
    examples: list[str]


@dataclass
class Seeder:
    """Writes the markers for the rows of `source`."""

    inbox: InboxDefinition
    source: Source
    _: KW_ONLY
    consumers: Collection[str]  # by stored name
    # Builds the key that a delivery would have. Raises ValueError if it is invalid.
    to_key: Callable[[Sequence[object]], Key]

    def copy_page(
        self, connection: sa.Connection, after: Position, size: int, verify: bool
    ) -> CopiedPage:
        """Write the missing markers of the next `size` rows, or only count them."""
        end = self.source.find_position(connection, after, size)
        page = CopiedPage(end, Counter(), [])
        rows = self.source.read_page(connection, after, end)
        clock = connection.scalar(sa.select(ago(dialect_name(connection.dialect), 0)))
        times = self._to_markers(rows, to_time(clock) or datetime.now(UTC), page)
        all_keys = list(times)
        keys_per_statement = _MAX_PARAMETERS // len(self.inbox.unique_key)
        for start in range(0, len(all_keys), keys_per_statement):
            keys = all_keys[start : start + keys_per_statement]
            stored = self._find_stored(connection, keys)
            missing = {key: times[key] for key in keys if key not in stored}
            if missing and not verify:
                self._insert(connection, missing)
            page.counts["missing" if verify else "copied"] += len(missing)
            page.counts["present"] += len(keys) - len(missing)
        return page

    def _to_markers(
        self, rows: Sequence[Sequence[Any]], now: datetime, page: CopiedPage
    ) -> dict[_MarkerKey, datetime]:
        """Return the time of each marker, and count the other rows in `page`."""
        times: dict[_MarkerKey, datetime] = {}
        page.counts["rows"] = len(rows)
        for is_processed, consumer, source_time, *values in rows:
            if not is_processed:
                page.counts["unprocessed"] += 1
                continue
            try:
                name = None if consumer is None else to_string(consumer)
                key = (*self._key_values(values), name)
            except ValueError as error:
                page.counts["invalid_key"] += 1
                page.examples.append(f"invalid key {values!r:.200}: {error}")
                continue
            if name not in self.consumers:
                page.counts["unknown_consumer"] += 1
                page.examples.append(f"unknown consumer {name!r:.200}")
            elif key in times:
                page.counts["present"] += 1
            elif processed_at := to_time(source_time):
                times[key] = min(processed_at, now)
            else:
                # The current time errs on the side of keeping the marker.
                page.counts["undated"] += 1
                times[key] = now
        return times

    def _key_values(self, values: Sequence[object]) -> Collection[object]:
        if any(value is None or value == "" for value in values):
            raise ValueError("the key is NULL or empty")
        with accepting_placeholders():  # The old table has stored it.
            return self.to_key(values).columns().values()

    def _find_stored(
        self, connection: sa.Connection, keys: list[_MarkerKey]
    ) -> set[_MarkerKey]:
        query = sa.select(*self.inbox.unique_key)
        values: dict[str, list[object]] = {}
        for number, column in enumerate(self.inbox.unique_key):
            parameter = KeyParameter(column.name, required=True, expanding=True)
            query = query.where(column.in_(parameter))
            values[column.name] = list({key[number] for key in keys})
        return {tuple(row) for row in connection.execute(query, values)}

    def _insert(
        self, connection: sa.Connection, times: dict[_MarkerKey, datetime]
    ) -> None:
        inbox = self.inbox
        key_names = [column.key for column in inbox.unique_key]
        has_time_zones = dialect_name(connection.dialect) == "postgresql"
        markers: list[dict[str, object]] = []
        for key, utc_time in times.items():
            stored_time = utc_time if has_time_zones else utc_time.replace(tzinfo=None)
            marker = dict(zip(key_names, key, strict=True))
            marker[inbox.received_at] = marker[inbox.processed_at] = stored_time
            markers.append(marker)
        if connection.dialect.name in ("mysql", "mariadb"):
            # Their drivers would send one statement per row, because of UNHEX().
            connection.execute(sa.insert(inbox.table).values(markers))
        else:
            connection.execute(sa.insert(inbox.table).inline(), markers)
