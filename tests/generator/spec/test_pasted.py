"""A fence, or an invisible or look-alike character, is named at its own position if it breaks a spec."""

import pytest

from inboxgen.spec import pasted
from tests.generator.spec.specs import findings, load_text

SPEC = """\
inbox: orders
dialects:
  - sqlite
  - postgresql

python: "3.11"
key: message-id  # the default
messages:
  Paid: {amount: int, note: 'text?'}
  Own: shop.events:Refunded
consumers:
  credit:
    handles: Paid
    fast_path: true
"""
HARMLESS = [
    "",
    "table: \u0437\u0430\u043a\u0430\u0437\u044b  # \u201cnew\u201d\xa0\u2013 \u200b\n",
    "table: 'it\u2019s'\n",
    "table: \u201cin\xa0box\u201d\n",
    'table: "a \u201cb\u201d"\n',
    "table: {name: \u7532\uff0c\u4e59\uff1a\u4e19}\n",
]
# The correct text, the pasted text, and a part of the fix.
MISTAKES = [
    *(("inbox: ", f"inbox:{space}", "an ordinary space") for space in "\xa0\u202f\u3000\u2800\u200b"),
    ("orders", "orders\xa0", "an ordinary space"),
    ("\n\n", "\n\xa0\n", "an ordinary space"),
    ("    handles", "\xa0 \xa0 handles", "an ordinary space"),
    ("    fast_path", "   \u2003fast_path", "an ordinary space"),
    (" # the", "\xa0# the", "an ordinary space"),
    (", note", ",\xa0note", "an ordinary space"),
    *(("orders", f"ord{invisible}ers", "remove it") for invisible in "\u200b\u200e\xad\ufe0f\ufeff"),
    ("    fast_path", "\u2060    fast_path", "remove it"),
    ("'text?'", "'text?'\u200b", "remove it"),
    ("orders\n", "orders\u2028", "an ordinary line break"),
    ('"3.11"', "\u201c3.11\u201d", 'its closing quote with the ASCII `"`'),
    ('"3.11"', '"3.11\u201d', 'it with the ASCII `"`'),
    ("'text?'", "\u2018text?\u2019", "`'`"),
    ("- sqlite", "\u2013 sqlite", "`-`"),
    ("- postgresql", "\u2022 postgresql", "`-`"),
    ("message-id", "message\u2011id", "`-`"),
    ("inbox: ", "inbox\uff1a", "`:` and a space"),
    (":Refunded", "\uff1aRefunded", "`:`"),
    (", note", "\uff0cnote", "`,`"),
    ("}", "\uff5d", "`}`"),
    ("consumers", "c\u043ensumers", "`o`"),
    ("handles: Paid", "handles: \u03a1aid", "`P`"),
    ("true", "tru\u0435", "`e`"),
    ("fast_path", "fa\ufb06_path", "`st`"),
]


def positions(folder, text):
    return [(found.code, found.location.line, found.location.column) for found in findings(folder, text)]


@pytest.mark.parametrize(("correct", "mistake", "fix"), MISTAKES)
def test_only_the_harmful_character_is_named(tmp_path, correct, mistake, fix):
    broken = SPEC.replace(correct, mistake)
    index, character = next((index, character) for index, character in enumerate(broken) if not character.isascii())
    for harmless in HARMLESS:
        before = (harmless + broken[:index]).split("\n")
        (found,) = findings(tmp_path, harmless + broken)
        assert (found.location.line, found.location.column) == (len(before), len(before[-1]) + 1), harmless
        assert f"U+{ord(character):04X} (" in found.what
        assert fix in found.fix


@pytest.mark.combine("harmless", "mistake")
@pytest.mark.parametrize("harmless", HARMLESS[1:])
@pytest.mark.parametrize("mistake", ["api: threads\n", "api: [sync\n", "api:sync\n"])
def test_harmless_character_does_not_change_another_error(tmp_path, harmless, mistake):
    assert findings(tmp_path, harmless + mistake + SPEC) == findings(tmp_path, "table: a\n" + mistake + SPEC) != ()


def test_valid_spec_keeps_its_characters(tmp_path):
    name = "\u201cin\xa0b\u043ex\u201d"
    assert load_text(tmp_path, f"{SPEC}table: {name}\n").table.name == name


def test_repeated_character_is_reported_once_with_its_lines(tmp_path):
    (found,) = findings(tmp_path, SPEC.replace(" ", "\xa0"))
    assert found.what == "character U+00A0 (no-break space) only looks like an ordinary space"
    assert found.fix.endswith("it occurs again on lines 3, 4, 6, 7, 9, 10, 12, 13, 14")


def test_several_characters_and_other_errors_are_reported_together(tmp_path):
    text = SPEC.replace("inbox: ", "inbox:\xa0").replace("- ", "\u2013 ") + "api: threads\n"
    assert positions(tmp_path, text) == [("E118", 1, 7), ("E118", 3, 3), ("E205", 15, 6)]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"```yaml\n{SPEC}```\n", [("E119", 1, 1), ("E119", 16, 1)]),
        (f"Use this spec\n~~~\n{SPEC}~~~\nand run it.", [("E119", 2, 1), ("E119", 17, 1)]),
        (f"{SPEC}      ```", [("E119", 15, 7)]),
        (f"```\napi:\xa0sync\n{SPEC}", [("E119", 1, 1), ("E118", 2, 5)]),
    ],
    ids=["both", "prose", "indented", "character"],
)
def test_fence_is_named(tmp_path, text, expected):
    assert positions(tmp_path, text) == expected


def test_search_that_is_too_long_leaves_the_original_error(tmp_path, monkeypatch):
    monkeypatch.setattr(pasted, "_MAX_VALIDATED_CHARACTERS", 1)
    assert positions(tmp_path, SPEC.replace("inbox: ", "inbox:\xa0")) == [("E105", 2, 9)]
