"""Keeps the markers that stop a dead letter or a stored request from applying twice."""

import math
import time
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass

import sqlalchemy as sa

from ...operations.purge import ACCEPTED_PREFIX_LENGTH, ACCEPTED_SUFFIX_PATTERN
from ...operations.purge.retention import Page, Retention, Selection
from ...support.dialects import dialect_name
from ...support.queries import ago, read, skip_uncommitted
from .with_letters import MessagesWithLetters


@dataclass
class LetterRetention:
    """The retention of markers in an inbox that has a dead-letter table."""

    retention: Retention
    messages: MessagesWithLetters
    _: KW_ONLY
    consumer_length: int  # The length of the column for the consumer's name.

    def select_unneeded(
        self, connection: sa.Connection, consumers: Sequence[str]
    ) -> Selection:
        """Select the expired markers of `consumers` that no dead letter needs now."""
        needed = _NeededMarkers(self, connection)
        is_expired = self.is_expired(dialect_name(connection.dialect), consumers)

        def select(
            connection: sa.Connection, page: Page | None
        ) -> sa.ColumnElement[bool]:
            if self.retention.inbox.fingerprint:
                needed.add_accepted_payloads(connection, page)
            return is_expired & needed.excluded(page)

        return select

    def is_expired(
        self, dialect: str, consumers: Sequence[str]
    ) -> sa.ColumnElement[bool]:
        """Match the expired markers of `consumers` and of their accepted payloads."""
        is_accepted = (self.is_accepted_payload(dialect, name) for name in consumers)
        is_own = sa.or_(self.retention.consumer.in_(consumers), *is_accepted)
        return self.retention.is_expired(dialect, is_own)

    def is_accepted_payload(
        self, dialect: str, consumer: str
    ) -> sa.ColumnElement[bool]:
        """Match the markers that `replay --accept-payload` wrote for `consumer`."""
        prefix = consumer[:ACCEPTED_PREFIX_LENGTH]
        substring = sa.func.substr if dialect == "sqlite" else sa.func.substring
        # LIKE cannot compare the prefix, because it ignores case on SQLite.
        start = substring(self.retention.consumer, 1, len(prefix), type_=sa.Unicode())
        rest = substring(self.retention.consumer, len(prefix) + 1, self.consumer_length)
        return sa.and_(start == prefix, rest.like(ACCEPTED_SUFFIX_PATTERN))


class _NeededMarkers:
    """The markers that the dead letters needed when a purge began."""

    def __init__(self, rules: LetterRetention, connection: sa.Connection) -> None:
        self._rules = rules
        self._retention = rules.retention
        self._dialect = dialect_name(connection.dialect)
        self._read_at = time.monotonic()
        self._ids: set[int] = set()
        # The age in seconds of each consumer's oldest dead letter without a known key.
        self._keyless_ages: dict[str, float] = {}
        # A waiting request may be the resend of any message whose marker was unexpired
        # when it arrived. Read this first, because it can become a dead letter.
        waited = rules.messages.longest_wait(connection)
        self._waited_seconds = math.ceil(waited.total_seconds())
        self._read_letters(connection)

    def add_accepted_payloads(
        self, connection: sa.Connection, page: Page | None
    ) -> None:
        """Keep a marker of `page` and its accepted payload's, if either is needed.

        Consumers read only the original marker. Without it, a redelivery of the
        accepted payload would be processed as a new message.
        """
        retention, rules = self._retention, self._rules
        accepted = retention.inbox.table
        original = accepted.alias("original")
        original_id = original.c[retention.id.key]
        original_consumer = original.c[retention.consumer.key]
        key_columns = rules.messages.markers.key_columns
        same_key = sa.and_(
            *(original.c[column.key] == column for column in key_columns)
        )
        same_consumer = sa.or_(
            *(
                (original_consumer == name)
                & rules.is_accepted_payload(self._dialect, name)
                for name in retention.consumers
            )
        )
        is_expired = rules.is_expired(self._dialect, retention.consumers)
        if self._waited_seconds:
            is_expired &= self._is_older(self._min_age() + self._waited_seconds)
        is_retained = sa.case((is_expired, 0), else_=1)
        query = sa.select(original_id, retention.id, is_retained)
        query = query.where(same_key, same_consumer)
        if page is not None:
            query = query.where(original_id > page.after, original_id <= page.upto)
        query = skip_uncommitted(skip_uncommitted(query, accepted), original)
        for marker_id, accepted_id, retained in connection.execute(query):
            if retained or marker_id in self._ids or accepted_id in self._ids:
                self._ids.update((marker_id, accepted_id))

    def excluded(self, page: Page | None) -> sa.ColumnElement[bool]:
        """Return the condition that no dead letter needs a marker of `page`."""
        retention = self._retention
        min_age = self._min_age()
        condition = self._is_older(min_age + self._waited_seconds)
        # A dead letter without a key could match any marker that was unexpired then.
        for consumer, age in self._keyless_ages.items():
            had_expired = self._is_older(min_age + age)
            condition &= sa.or_(retention.consumer != consumer, had_expired)
        ids = list(self._ids)
        if page is not None:
            ids = [
                marker_id for marker_id in ids if page.after < marker_id <= page.upto
            ]
        if ids:
            # Inline the ids, because drivers limit the number of parameters.
            condition &= retention.id.not_in(
                sa.bindparam("needed", ids, literal_execute=True)
            )
        return condition

    def _min_age(self) -> float:
        # A marker that expires during the purge may have a newer dead letter.
        return self._retention.seconds + time.monotonic() - self._read_at

    def _is_older(self, seconds: float) -> sa.ColumnElement[bool]:
        retention = self._retention
        changed_at = sa.func.coalesce(retention.processed_at, retention.received_at)
        return changed_at <= ago(self._dialect, int(seconds))

    def _read_letters(self, connection: sa.Connection) -> None:
        messages = self._rules.messages
        store = messages.letters.store
        fields = [
            store.column[name].label(name) for name in ("id", "consumer", "first_at")
        ]
        now = ago(self._dialect, 0).label("now")
        query = sa.select(*fields, now).where(messages.letters.is_listed)
        keyless = {row["id"]: row for row in read(connection, query)}
        if not keyless:
            return
        for status in messages.find(connection):
            self._ids.update(marker.id for marker in status.former_markers)
            if status.letter is not None and status.key is not None:
                keyless.pop(status.letter.id, None)
                if status.marker is not None:
                    self._ids.add(status.marker.id)
        for letter in keyless.values():
            age = (letter["now"] - letter["first_at"]).total_seconds()
            oldest_age = self._keyless_ages.get(letter["consumer"], 0)
            # Replaying an older letter requires --yes, so it need not delay the purge.
            if oldest_age < age <= self._retention.seconds:
                self._keyless_ages[letter["consumer"]] = age
