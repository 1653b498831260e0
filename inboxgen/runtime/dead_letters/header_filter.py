"""Removes credentials from headers, but keeps every header that a replay reads."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from ..decoding.envelope import Headers
from ..decoding.items import Format
from ..support.text import as_text
from .credentials import Credentials


@dataclass(frozen=True)
class HeaderFilter:
    """Decides what is stored and printed of a message's headers."""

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


def _with_text_names(headers: Iterable[tuple[str, object]]) -> list[tuple[str, object]]:
    return [(as_text(name), value) for name, value in headers]
