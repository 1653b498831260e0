"""A new keyword must not take a name that existing specs can use for something of their own."""

import builtins
import re

import pytest

from inboxgen.diagnostics import SpecError
from inboxgen.model.message import _ROOTS
from inboxgen.spec import load, reserved
from inboxgen.spec.formats import FIELD_TYPE


def test_the_words_that_start_a_path_are_final():
    assert set(_ROOTS) == {"body", "header", "key", "property", "whole_body"}, (
        "Do not update this list: in an existing spec, `from: WORD` reads a field of that name. "
        "Spell a new root with a leading dot."
    )


def test_a_leading_dot_stays_free_for_new_roots(tmp_path):
    path = tmp_path / "orders.yaml"
    path.write_text(
        "inbox: orders\ndialects: [sqlite]\nbroker: {kind: webhook, client: fastapi}\n"
        "messages: {Scan: {dose: {type: int, from: .envelope.dose}}}\nconsumers: {scan: {handles: Scan}}\n"
    )
    with pytest.raises(SpecError) as raised:
        load(path)
    assert [diagnostic.code for diagnostic in raised.value.diagnostics] == ["E381"]


def test_a_new_field_type_cannot_be_a_nested_message():
    assert all(word.islower() for word in FIELD_TYPE.words)
    assert not re.match(FIELD_TYPE.pattern, "address")


def test_no_more_names_are_reserved():
    sizes = {name: len(words - set(dir(builtins))) for name, words in vars(reserved).items() if name.isupper()}
    released = {"DEVICES": 22, "CLASSES": 45, "WORK_CLASSES": 5, "LETTER_CLASSES": 5, "TYPES": 4, "KEY_FIELDS": 9}
    released["OUTBOX_CLASSES"] = 5  # These came with the key `outbox`, and apply only to specs that have it.
    released["STANDALONE_CLASSES"] = 13  # Likewise with `runtime: none`.
    released["EXTRA_FIELDS"] = 15  # These apply only to the names in `extra_columns`.
    released["KEY_FIELDS"] += 2  # An inbox that already has `columns` or `sa` gets a warning.
    assert sizes == released, "An existing spec may use the name. Give the generated code a private one instead."
