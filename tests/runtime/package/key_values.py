"""Valid and invalid values for each key type."""

from decimal import Decimal
from enum import IntEnum, StrEnum
from typing import Any
from uuid import UUID

ID = UUID("0190a0b1-7c3d-7e2f-8a4b-5c6d7e8f9012")
VALID: dict[str, list[Any]] = {
    "uuid": [ID],
    "string(10)": ["a", "ä" * 10],
    "ascii(10)": ["a"],
    "bytes(10)": [b"\0", b"a" * 10],
    "bigint": [0, -(2**63), 2**63 - 1],
    "digest": ["a", "ä" * 1000],
}
UNSTORABLE: dict[str, list[Any]] = {
    "uuid": [UUID(int=0)],
    "string(10)": ["", "a" * 11, "\0", "a\ud800"],
    "ascii(10)": ["", "a" * 11, "ä", "\0"],
    "bytes(10)": [b"", b"a" * 11],
    "bigint": [2**63, -(2**63) - 1],
    "digest": ["", "\ud800"],
}


class Word(StrEnum):
    A = "a"


class Number(IntEnum):
    ONE = 1


WRONG_TYPE: dict[str, list[Any]] = {
    "uuid": [None, "a", str(ID), 1],
    "string(10)": [1, None, b"a", Word.A, ["a"]],
    "ascii(10)": [1, None, b"a", Word.A],
    "bytes(10)": ["a", bytearray(b"a"), None, 1],
    "bigint": [1.5, 1000.0, True, Decimal(1), "1", None, Number.ONE],
    "digest": [b"a", 1, None, Word.A],
}
