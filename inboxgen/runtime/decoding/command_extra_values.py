"""The `decode` command of an inbox with extra columns."""

from typing import Any, cast

from .command import Decode
from .decoder import Decoder
from .extra_values import ExtraValues
from .items import Item
from .samples import Sample


class DecodeWithExtraValues(Decode):
    """Also shows the value of each extra column, or why it would be NULL."""

    def __init__(
        self,
        decoder: Decoder[object],
        sample: Sample,
        extra_values: ExtraValues[Any],
        *,
        suggests_headers: bool = False,
    ) -> None:
        super().__init__(decoder, sample, suggests_headers=suggests_headers)
        self._extra_values = extra_values

    def _decode(self, consumer: str, item: Item, index: int) -> dict[str, object]:
        report = super()._decode(consumer, item, index)
        names = self._extra_values.paths
        if key := cast("dict[str, object] | None", report.get("key")):
            report["key"] = {name: key[name] for name in key if name not in names}
        if "fields" not in report:
            return report  # An ignored or undecodable message gets no marker.
        values, errors = self._extra_values.read(item)
        report["extra_columns"] = {name: values.get(name) for name in names}
        if errors:
            report["null_reasons"] = {
                name: self._describe_error(error)["error"]
                for name, error in errors.items()
            }
        return report
