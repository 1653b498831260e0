"""Finds each key column in the header or the top-level body field of the same name."""

import json
from collections.abc import Callable, Mapping, Sequence
from typing import Literal, cast

from ..decoding.delivery import Delivery
from ..decoding.errors import Undecodable
from .requests import AmbiguousId, Request

Source = Literal["header", "body"]
IdFrom = Source | Mapping[str, Source] | None


class KeySources:
    """Where each key column is read. Raises ValueError for an invalid `id_from`."""

    def __init__(
        self,
        columns: Sequence[str],
        key_of: Callable[[Delivery], object],
        id_from: IdFrom,
    ) -> None:
        self._headers = {column: column.replace("_", "-").lower() for column in columns}
        self._key_of = key_of
        self._chosen = _chosen_sources(columns, id_from)

    def key_values(self, request: Request) -> dict[str, object]:
        """Return the value of each key column. Raise AmbiguousId if one has two."""
        fields = _fields(request.body)
        values: dict[str, object] = {}
        for column, header in self._headers.items():
            default = "header" if fields.get(column) is None else "body"
            if self._chosen.get(column, default) == "body":
                values[column] = fields.get(column)
            else:
                values[column] = request.headers.get(header)
        for column, header in self._headers.items():
            value = request.headers.get(header)
            if (
                value
                and column not in self._chosen
                and not self._agrees(values, column, value)
            ):
                raise AmbiguousId(
                    f"the header {header} and the body field {column} differ. Choose "
                    'the id with webhooks(sessions, id_from="header") or '
                    'id_from="body".'
                )
        return values

    def _agrees(self, values: dict[str, object], column: str, header: str) -> bool:
        """Return whether a header's value gives the same key, in whatever spelling."""
        # The server decodes headers as Latin-1.
        as_utf8 = header.encode("latin-1").decode(errors="replace")
        if str(values[column]) in (header, as_utf8):
            return True
        other = values | {column: header}
        try:
            return self._key_of(Delivery(b"", values)) == self._key_of(
                Delivery(b"", other)
            )
        except Undecodable:
            return False


def _chosen_sources(columns: Sequence[str], id_from: IdFrom) -> Mapping[str, Source]:
    if id_from is None:
        return {}
    if not isinstance(id_from, Mapping):
        id_from = dict.fromkeys(columns, id_from)
    for column, source in id_from.items():
        if column not in columns:
            known = ", ".join(columns)
            raise ValueError(f"id_from: {column!r} is not a key column. Use {known}.")
        if source not in ("header", "body"):
            raise ValueError(f'id_from must be "header" or "body", got {source!r}.')
    return id_from


def _fields(body: bytes) -> Mapping[str, object]:
    """Return the top-level fields of the body, if it is a JSON object."""
    try:
        content = json.loads(body)
    except (ValueError, RecursionError):  # the decoder reads it or reports the error
        return {}
    return cast("dict[str, object]", content) if isinstance(content, dict) else {}
