"""The kinds of column that a key can have, with what is the same on every database.

To add one:

1. Add a member to `Kind`. Its value is the type's name in specs and lock files, and must not be an accepted spelling,
   such as `integer`, which already means `bigint`.
2. Add its entry to `KEY_KINDS`. The spec's syntax and the generated conversions derive from it. `check` becomes a
   method's name, so avoid a built-in name such as `int`.
3. Add a sample to tests/generator/targets/test_key_kinds.py. Each failure there names a place that lacks the type.
4. One failure lists the lines that single out a type that is stored as the same Python class. Read them all, because
   one mention of your type satisfies the test for a whole file. If there is no such type, search inboxgen/ and
   templates/ for `UUID` instead, which shows where a class needs its own SQL and imports.
5. To let `inboxgen adopt` propose the type, add it in adoption/assessment.py and adoption/standalone.py.
6. Use the type in an example.
"""

from dataclasses import dataclass, replace

from inboxgen.model.table import Kind


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyKind:
    """How the values of one kind are declared, checked and converted.

    Attributes:
        class_name: The Python class of the field in `MessageKey`.
        width: The size of a stored value in bytes, or None if the spec gives a length, as in `string(200)`.
        check: The method of `KeyChecks`.
        decoder: The function in `runtime/decoding/keys.py` that reads the value from a message.
        seed_converter: The function in `runtime/operations/seed/values.py` that reads it from a user's table.
        sample: An expression that derives a value from a random UUID in the variable `message`.
        placeholder: The default of a column that is being removed from the key, written like a `backfill`.
        to_json: The expression that converts the value `{}` for a dead letter.
        from_json: The expression that converts it back.
    """

    class_name: str
    width: int | None
    check: str
    decoder: str
    seed_converter: str
    sample: str
    placeholder: str = ""
    to_json: str = "{}"
    from_json: str = "{}"

    @property
    def has_length(self) -> bool:
        """Whether the spec gives a maximum length."""
        return self.width is None


_STRING = KeyKind(
    class_name="str",
    width=None,
    check="string",
    decoder="key_string",
    seed_converter="to_string",
    sample="message.hex",
)

# Diagnostics list the kinds in this order.
KEY_KINDS = {
    Kind.UUID: KeyKind(
        class_name="UUID",
        width=16,
        check="uuid",
        decoder="key_uuid",
        seed_converter="to_uuid",
        sample="message",
        placeholder="0" * 32,
        to_json="str({})",
        from_json="UUID({})",
    ),
    Kind.STRING: _STRING,
    Kind.ASCII: replace(_STRING, check="ascii"),
    Kind.BYTES: KeyKind(
        class_name="bytes",
        width=None,
        check="varying_bytes",
        decoder="key_bytes",
        seed_converter="to_bytes",
        sample="message.hex.encode()",
        to_json="{}.hex()",
        from_json="bytes.fromhex({})",
    ),
    Kind.BIGINT: KeyKind(
        class_name="int",
        width=8,
        check="bigint",
        decoder="key_integer",
        seed_converter="to_int",
        sample="message.int >> 65",
        placeholder="0",
    ),
    Kind.DIGEST: replace(_STRING, width=32, check="digest"),
}
