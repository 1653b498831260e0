"""Everything that decides how one inbox stores its failed messages."""

import json
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Generic, Protocol, TypeVar

import sqlalchemy as sa
from sqlalchemy.orm import DeclarativeBase

from ..decoding.envelope import Headers
from ..decoding.items import Format
from ..inbox.definition import InboxDefinition, Key
from ..support.text import as_text
from .credentials import Credentials
from .failure import Noted
from .headers import write_headers
from .identity import Identities
from .keys import StoredKeys
from .letter import Letter, Row, Values
from .table import LetterTable

_K = TypeVar("_K", bound=Key)


@dataclass(frozen=True)
class HeaderFilter:
    """Removes credentials from headers, but keeps every header that a replay reads."""

    format: Format
    key_fields: Collection[str]  # without a path, a header of this name holds the field
    credentials: Credentials

    def without_credentials(self, headers: Mapping[str, object]) -> dict[str, object]:
        """Return the headers that can be stored or printed."""
        named = _with_text_names(headers.items())
        if not isinstance(headers, Headers):
            return dict(self._clean(named, self.credentials.secrets_in(named)))
        envelope = headers.envelope
        secrets = self.credentials.secrets_in(
            named + _with_text_names(envelope.headers)
        )
        pairs = tuple(self._clean(envelope.headers, secrets))
        properties = {
            name: value
            for name, value in envelope.properties.items()
            if name in self.format.metadata.properties
            or self._is_needed(name)
            or not self.credentials.is_credential(name)
        }
        envelope = envelope._replace(headers=pairs, properties=properties)
        return Headers(dict(self._clean(named, secrets)), envelope)

    def _clean(
        self, headers: Iterable[tuple[str, object]], secrets: Sequence[str]
    ) -> Iterator[tuple[str, object]]:
        for name, value in headers:
            if self._is_needed(as_text(name)):
                yield name, value
            elif not self.credentials.is_credential(as_text(name)):
                yield name, self.credentials.mask(value, secrets)

    def _is_needed(self, name: str) -> bool:
        """Return whether a replay reads this header, so that it must stay as it is."""
        name = name.lower()
        is_key_field = name.replace("-", "_") in self.key_fields
        return is_key_field or self.format.reads_header(name)


class HeaderReader(Protocol):
    """What reads a message's headers to decode it. See paths.py and own_decoder.py."""

    def paths_differ(self, row: Row, letter: Letter) -> bool:
        """Return whether the paths read other metadata from a row than the letter."""
        ...

    def may_decode_differently(self, row: Row, letter: Letter) -> bool:
        """Return whether the row may hold another message, in spite of its body."""
        ...


class ContentCheck(Protocol):
    """Compares the content of dead letters and markers. See fingerprints.py."""

    consumers: Collection[str]  # the stored names of those that have a fingerprint

    def accept(self, connection: sa.Connection, row: Row, key: Key) -> Noted:
        """Choose a marker for a mismatch, so that DUPLICATE proves it was applied."""
        ...

    def differs_from_marker(
        self, connection: sa.Connection, row: Row, key: Key
    ) -> bool:
        """Return whether the row's key has a marker for different content."""
        ...

    def accepted_consumer(self, consumer: str, noted: Noted) -> str | None:
        """Return the name for the marker of an accepted mismatch, or else None."""
        ...

    def covered_rows(
        self,
        connection: sa.Connection,
        letters: LetterTable,
        consumer: str,
        key: Key,
        fingerprint: str,
    ) -> sa.ColumnElement[bool]:
        """Return the condition for the rows whose content the key's marker covers."""
        ...


class DeadLetters(LetterTable, Generic[_K]):
    """An inbox's dead letters. Each combination of consumer, key and body has a row.

    With a `header_reader`, a dead row is left alone by a delivery whose headers may
    decode differently. That delivery gets a row and a count of its own.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        model: type[DeclarativeBase],
        *,
        stored_names: Mapping[str, str],
        max_retry_age: int,
        keys: StoredKeys[_K],
        format: Format,
        credentials: Credentials | None = None,
        identities: Identities | None = None,
        header_reader: HeaderReader | None = None,
        fingerprints: ContentCheck | None = None,
    ) -> None:
        super().__init__(inbox, model)
        self.stored_names = stored_names  # by the consumer's name in the spec
        self.max_retry_age = max_retry_age  # in seconds
        self.keys = keys
        self.header_filter = HeaderFilter(
            format, keys.fields, credentials or Credentials()
        )
        self.identities = identities or Identities()
        self.header_reader = header_reader
        self.fingerprints = fingerprints

    def build(
        self, consumer: str, key: _K | None, body: bytes, headers: Mapping[str, object]
    ) -> Letter:
        """Return a message in its stored form. `consumer` is the name in the spec."""
        column = self.column
        consumer = self.stored_names[consumer]
        headers = self.header_filter.without_credentials(headers)
        raw_headers = write_headers(headers)
        content: Values = {
            column.consumer: consumer,
            column.message_key: None,
            column.key_columns: None,
            column.headers: json.dumps(headers, default=as_text, skipkeys=True),
            column.raw_headers: raw_headers,
            column.body: body,
            column.body_size: len(body),
        }
        if key is not None:
            content[column.message_key] = json.dumps(self.keys.to_json(key))
            content[column.key_columns] = self.keys.write_columns(key)
        identities = self.identities
        shares_body = identities.shares_body(headers)
        return Letter(
            identity=identities.identity_of(consumer, key, body, headers),
            consumer=consumer,
            key=key,
            body=body,
            raw_headers=raw_headers,
            content=content,
            identity_with=partial(
                identities.identity_of, consumer, body=body, headers=headers
            ),
            former_identities=partial(
                identities.former_identities, consumer, key, body, headers
            ),
            prefix=identities.body_prefix(consumer, body) if shares_body else b"",
        )


def _with_text_names(headers: Iterable[tuple[str, object]]) -> list[tuple[str, object]]:
    return [(as_text(name), value) for name, value in headers]
