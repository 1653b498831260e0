"""Values for a `string(12)` column, each with the text that must be stored."""

from enum import Enum


class Kind(str, Enum):  # noqa: UP042 - str() of this older form returns the member's name.
    PAID = "paid"


class Unprintable:
    def __str__(self):
        raise RuntimeError


STORED = [
    ("invoice.paid", "invoice.paid"),
    (None, None),
    ("", ""),
    ("Zürich 東京 😀", "Zürich 東京 😀"),
    ("x" * 100_000, "x" * 12),
    ("東" * 13, "東" * 12),
    ("a\0b", r"a\x00b"),
    ("\0" * 12, r"\x00" * 3),
    ("a\ud800b", r"a\ud800b"),
    ("line\n\tend ", "line\n\tend "),
    ("\\" * 13, "\\" * 12),
    ("%s :x ?'\"{,}", "%s :x ?'\"{,}"),
    ("NULL", "NULL"),
    (Kind.PAID, "paid"),
    (7, "7"),
    (b"\xff", r"b'\xff'"),
    ({"a": [1]}, "{'a': [1]}"),
    (10**5000, None),
    (Unprintable(), None),
]
