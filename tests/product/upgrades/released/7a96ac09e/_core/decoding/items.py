"""A message in a delivery, and the values at which its paths start."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar, Protocol

from .delivery import Delivery
from .errors import Undecodable
from .json_text import GZIP_MAGIC, ParseFloat, parse_json
from .kafka_records import A_TOMBSTONE, DecodedKey, DecodeKey, is_tombstone
from .metadata import Metadata, find
from .values import MISSING, Value, text_if_utf8


class Item:
    """One message. Its body is decoded when a path first needs it, and only once.

    `delivery` stands for this message alone, so it can be stored as a dead letter.
    """

    def __init__(self, delivery: Delivery, format: "Format") -> None:
        self.delivery = delivery
        self.format = format
        self.parse_float = format.parse_float
        self._body: Value | None = None

    def with_floats(self) -> "Item":
        """Return the same message, to be parsed with floats instead of Decimals."""
        item = self.format.item_of(self.delivery)
        item.parse_float = float
        return item

    def body(self) -> Value:
        """Return the value at the path `body`."""
        if self._body is None:
            self._body = self._read_body()
        return self._body

    def whole_body(self) -> Value:
        """Decode the delivery's body."""
        return self.format.as_body(self.format.parser.parse(self))

    def header(self, name: str) -> Value:
        """Return the value at the path `header.NAME`."""
        headers = self.format.metadata.headers_of(self.delivery)
        return self._named("header", headers, name)

    def broker_property(self, name: str) -> Value:
        """Return the value at the path `property.NAME`."""
        return self._named("property", self.delivery.envelope.properties, name)

    def record_key(self) -> Value:
        """Return the value at the path `key`."""
        key = self.delivery.envelope.key
        if key is not None and self.format.decode_key:
            return DecodedKey(key, self.format.parse_float, self.format.decode_key)
        return self.format.root("key", text_if_utf8(key))

    def _read_body(self) -> Value:
        return self.whole_body()

    def _named(self, root: str, values: Mapping[str, object], name: str) -> Value:
        return Value(find(values, name), name, self.format.root(root, values))


class Parser(Protocol):
    """Turns bytes into data."""

    def parse(self, item: Item) -> object:
        """Parse the body of the item's delivery, or raise Undecodable."""


class Json:
    """The parser of a spec without paths: every body is JSON."""

    def parse(self, item: Item) -> object:
        """Parse the body of the item's delivery."""
        if is_tombstone(item.delivery):
            raise Undecodable(f"the record is {A_TOMBSTONE}")
        if item.delivery.body.startswith(GZIP_MAGIC):
            raise Undecodable(
                "the body is not valid JSON: it is compressed with gzip. Add "
                "`producer: {content: body}` to the spec, or use `decoder: own`."
            )
        return parse_json(item.delivery.body, "the body", item.parse_float)


@dataclass(frozen=True, kw_only=True)
class Format:
    """How a delivery holds one message. Subclasses read several from a delivery."""

    has_items: ClassVar[bool] = False  # Whether a delivery can hold several messages.
    # Whether an item is stored as the whole body and ITEM_HEADER.
    indexes_items: ClassVar[bool] = False

    parser: Parser = field(default_factory=Json)
    parse_float: ParseFloat = float
    metadata: Metadata = field(default_factory=Metadata)
    # The first step of a body path in errors. Without it, fields go by their names.
    body_name: str = ""
    decode_key: DecodeKey | None = None  # Without it, a record key's fields are JSON.

    def item_of(self, source: Delivery | Item) -> Item:
        """Return `source` as an item. A delivery must hold a single message."""
        return source if isinstance(source, Item) else Item(source, self)

    def items_of(self, delivery: Delivery) -> Sequence[Item]:
        """Split a delivery into its messages, or raise Undecodable."""
        return [Item(delivery, self)]

    def root(self, name: str, raw: object) -> Value:
        """Return a value at which paths start."""
        return Value(raw, name, None, self.parse_float)

    def as_body(self, raw: object) -> Value:
        """Return decoded data as the value at the path `body`."""
        if isinstance(raw, Value):  # Such as a form.
            return raw
        return Value(raw, self.body_name, None, self.parse_float)

    def reads_header(self, name: str) -> bool:
        """Return whether a path reads the header with this lower-case name."""
        return self.metadata.reads_header(name)

    def metadata_in_paths(self, delivery: Delivery) -> list[object]:
        """List everything that the spec's paths depend on, apart from the body.

        The identities of dead letters include this list, so its layout must not change.
        """
        envelope = delivery.envelope
        values: list[object] = [self.metadata.media_type_of(delivery)]
        for name in self.metadata.headers:
            values += self._header_values(delivery, name)
        values += [envelope.properties.get(name) for name in self.metadata.properties]
        if self.metadata.record_key:
            values.append(envelope.key)
        return values

    def _header_values(self, delivery: Delivery, name: str) -> list[object]:
        """List the values that the path `header.NAME` chooses from."""
        header = find(self.metadata.headers_of(delivery), name)
        return [None if header is MISSING else header]


def delivery_of(source: Delivery | Item) -> Delivery:
    """Return the delivery that stands for `source`."""
    return source.delivery if isinstance(source, Item) else source
