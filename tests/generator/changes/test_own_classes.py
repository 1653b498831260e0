"""A switch between declared fields and a model gets a note in every service that uses the message."""

import pytest

from tests.support.releases import Tree

pytestmark = pytest.mark.usefixtures("without_package")

BASE = "inbox: orders\nruntime: library\ndialects: [sqlite]\nmigrations: none\n"
CONSUMES = "consumers: {credit: {handles: Credited}}\n"
PUBLISHES = "consumers: [credit]\noutbox: {broker: own, publishes: {Credited: {to: credits}}}\n"
DECLARED = "messages: {Credited: {amount: int, signature: bytes?, parts: [Part]}, Part: {scans: [bytes]}}\n"
MODEL = "messages: {Credited: contracts:Credited}\n"


def notes(tmp_path, before, after):
    tree = Tree(tmp_path)
    tree.generate(spec=BASE + before)
    output = tree.generate(spec=BASE + after)
    assert not list(tmp_path.glob("golden/orders/sqlite/0002*"))
    return [line for line in output.splitlines() if "switches between" in line]


@pytest.mark.combine("use", "before")
@pytest.mark.parametrize(
    "use",
    [CONSUMES, PUBLISHES, PUBLISHES.replace("consumers: [credit]\n", CONSUMES)],
    ids=["consumes", "publishes", "both"],
)
@pytest.mark.parametrize(("before", "after"), [(DECLARED, MODEL), (MODEL, DECLARED)], ids=["to a model", "back"])
def test_the_note_names_the_fields_with_bytes(tmp_path, use, before, after):
    (note,) = notes(tmp_path, use + before, use + after)
    assert note.startswith("Credited switches between declared fields and your own class")
    assert sorted(note.split("(")[1].split(")")[0].split(", ")) == ["parts.scans", "signature"]


def test_a_nested_message_gets_its_own_note(tmp_path):
    (note,) = notes(tmp_path, CONSUMES + DECLARED, CONSUMES + DECLARED.replace("{scans: [bytes]}", "contracts:Part"))
    assert note.startswith("Part switches")
    assert "`bytes` (scans)" in note


def test_a_consumer_can_switch_to_a_model_of_another_name(tmp_path):
    declared = "messages: {Paid: {amount: int}}\nconsumers: {credit: {handles: Paid}}\n"
    (note,) = notes(tmp_path, declared, CONSUMES + MODEL)
    assert note.startswith("Credited switches")
    assert "base64" not in note


def test_another_model_is_no_switch(tmp_path):
    assert notes(tmp_path, CONSUMES + MODEL, CONSUMES + MODEL.replace("contracts", "shared")) == []
