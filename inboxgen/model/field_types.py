"""The built-in types of message fields.

To add one:

1. Add an entry to `FIELD_TYPES`. The spec's syntax, the annotations, the imports and the stored results derive from it.
2. Add a sample to tests/runtime/decoding/test_field_types.py, which fails until the other steps are done.
3. In the runtime, add the converter to decoding/field_types.py and the encoder to outbox/encoders.py. A new Python
   class also needs a case in inbox/fingerprints.py and an entry in decoding/own_classes.py.
4. List the type in the tables of docs/handlers.md and docs/producers.md, in the explanation of E207, and in the
   description of `messages` in spec/shape.py.
5. Add a new Python class's name to `CLASSES` in spec/reserved.py, or a message of that name would shadow its import.
   Released versions accept such a message, so add an upgrade step.
"""

from dataclasses import dataclass
from typing import NamedTuple


class StoredForm(NamedTuple):
    """The expressions that convert the value `{}` to JSON and back. Results are stored, so these must not change."""

    encode: str
    decode: str


class Arguments(NamedTuple):
    """What may follow a type's name in parentheses: as diagnostics show it, and as a regular expression."""

    shown: str
    pattern: str


@dataclass(frozen=True, slots=True, kw_only=True)
class FieldType:
    """What the generator needs to know about a field type.

    Attributes:
        module: The module of the Python class. None if the package defines the class and its converter.
        class_name: The Python class of the values.
        converter: The function in runtime/decoding/field_types.py that reads a value, without the prefix `as_`.
        encoder: The function in runtime/outbox/encoders.py that writes a value. None if it cannot be published.
        stored: The form in a handler's result. None if JSON has the type.
        arguments: The optional arguments in a spec.
        bits: The size of an integer.
    """

    module: str | None = "builtins"
    class_name: str
    converter: str
    encoder: str | None
    stored: StoredForm | None = None
    arguments: Arguments | None = None
    bits: int | None = None


FIELD_TYPES = {
    "uuid": FieldType(
        module="uuid",
        class_name="UUID",
        converter="uuid",
        encoder="from_uuid",
        stored=StoredForm("str({})", "UUID({})"),
    ),
    "string": FieldType(class_name="str", converter="text", encoder="from_string"),
    "text": FieldType(class_name="str", converter="text", encoder="from_string"),
    "int": FieldType(class_name="int", converter="int", encoder="from_int", bits=32),
    "bigint": FieldType(class_name="int", converter="int", encoder="from_bigint", bits=64),
    "decimal": FieldType(
        module="decimal",
        class_name="Decimal",
        converter="decimal",
        encoder="from_decimal",
        stored=StoredForm("str({})", "Decimal({})"),
        arguments=Arguments("P, S", "[1-9][0-9]?, ?[0-9]{1,2}"),
    ),
    "float": FieldType(class_name="float", converter="float", encoder="from_float"),
    "bool": FieldType(class_name="bool", converter="bool", encoder="from_bool"),
    "date": FieldType(
        module="datetime",
        class_name="date",
        converter="date",
        encoder="from_date",
        stored=StoredForm("{}.isoformat()", "date.fromisoformat({})"),
    ),
    "datetime": FieldType(
        module="datetime",
        class_name="datetime",
        converter="datetime",
        encoder="from_datetime",
        stored=StoredForm("{}.isoformat()", "datetime.fromisoformat({})"),
        arguments=Arguments("s|ms|us|ns", "(s|ms|us|ns)"),
    ),
    "bytes": FieldType(
        class_name="bytes",
        converter="bytes",
        encoder="from_bytes",
        stored=StoredForm("{}.hex()", "bytes.fromhex({})"),
    ),
    "json": FieldType(class_name="object", converter="json", encoder="from_json"),
    "reference": FieldType(
        module=None,
        class_name="Reference",
        converter="reference",
        encoder=None,
        stored=StoredForm("list({})", "Reference(*{})"),
    ),
}

ENTITY_FIELDS = ("uuid", "string", "text", "int", "bigint")
"""The types that can identify an entity. Each has a canonical string form."""

VERSION_FIELDS = ("bigint", "int", "datetime")
"""The types that can order an entity's messages."""
