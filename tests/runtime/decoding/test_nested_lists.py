"""`each` through nested lists, paths into the whole body, and the items that `each` does not reach."""

import json
import sqlite3
from contextlib import closing
from importlib import import_module

import pytest

from tests.runtime.decoding.nested_lists import EVERY, OUTER_FIELDS, TABLE, body_of, change, package_for
from tests.runtime.decoding.support import KAFKA, Package
from tests.support.command_line import caller

FIRST = "body.entry.0.changes.0.messages"
SECOND = "body.entry.1.changes.0.messages"
OWN_DECODER = "decoder: own\n"
both_decoders = pytest.mark.parametrize("decoder", ["", OWN_DECODER], ids=["json", "own"])


FOUR_MESSAGES = body_of([change("a", "b"), change("c")], [change("d")], account="shop")
WITH_STATUSES = body_of([change("a"), {"statuses": []}], [change("d")])


class Inbox:
    """One database, to which packages of different specs deliver."""

    def __init__(self, folder, call):
        self._folder = folder
        self._call = call
        self.received = []

    def _prepare(self, package, failing=""):
        handler = getattr(package, "handlers.chat")
        handler.received = self.received
        handler.failing = set(failing)

    def deliver(self, package, body, failing=""):
        self._prepare(package, failing)
        with package.sessions(self._folder) as sessions:
            return package.deliveries.handle(sessions, "chat", package.delivery(body)).action.name

    def replay(self, package):
        self._prepare(package)
        url = f"sqlite:///{self._folder}/inbox.db"
        return self._call(import_module(package.name), url, "dead-letters", "replay", "--all")

    @property
    def ids(self):
        return "".join(message.id for message in self.received)

    def letters(self, column):
        with closing(sqlite3.connect(self._folder / "inbox.db")) as connection:
            return [value for (value,) in connection.execute(f"SELECT {column} FROM orders_dead_letters ORDER BY id")]


@pytest.fixture
def inbox(tmp_path, monkeypatch, capsys):
    return Inbox(tmp_path, caller(monkeypatch, capsys))


def ids_in(package, body):
    return [
        package.decoding.key_of(item).event_id for item in package.decoding.DECODER.items_of(package.delivery(body))
    ]


@both_decoders
def test_star_reaches_every_item_and_each_replays_with_its_own_surroundings(inbox, decoder):
    package = package_for(EVERY, TABLE + decoder, fields=OUTER_FIELDS, key="whole_body.entry.*.page")
    body = body_of([change("a", "b", contacts=[{"name": "Ann"}]), change("c")], [change("a")], account="shop")
    assert inbox.deliver(package, body, failing="abc") == "ACKNOWLEDGE"
    assert [json.loads(key) for key in inbox.letters("message_key") if key] == [
        {"part": part, "event_id": name} for part, name in ("0a", "0b", "0c", "1a")
    ]
    assert inbox.replay(package).code == 0
    assert [(sent.id, sent.account, sent.page, sent.contact) for sent in inbox.received] == [
        ("a", "shop", 0, "Ann"),
        ("b", "shop", 0, "Ann"),
        ("c", "shop", 0, None),
        ("a", "shop", 1, None),
    ]
    assert inbox.deliver(package, body) == "ACKNOWLEDGE"
    assert (inbox.ids, inbox.letters("id")) == ("abca", [])


@pytest.mark.parametrize(
    ("each", "body", "expected"),
    [
        ("body.*.*", [[[{"id": "a"}], []], [[{"id": "b"}, {"id": "c"}]], []], "abc"),
        ("body.*.*", {"*": [[{"id": "a"}]], "other": [[{"id": "b"}]]}, "a"),
        (EVERY, {"entry": json.dumps([{"changes": [json.dumps(change("a", "b"))]}])}, "ab"),
        (FIRST, body_of([change("a"), change(), {"statuses": []}]), "a"),
    ],
    ids=["lists of lists", "a field named star", "in strings", "an index that skips nothing"],
)
def test_found_items(each, body, expected):
    assert ids_in(package_for(each), body) == list(expected)


@pytest.mark.parametrize(
    ("each", "body", "stored"),
    [
        (FIRST, body_of([change("a")], account="x"), b'{"entry":{"0":{"changes":{"0":{"messages":[{"id":"a"}]}}}}}'),
        ("body.*.*", {"*": {"*": [{"id": "a"}], "account": "x"}}, b'{"*":{"*":[{"id":"a"}]}}'),
    ],
)
def test_an_item_keeps_the_bytes_that_identify_its_existing_dead_letter(each, body, stored):
    package = package_for(each)
    assert [item.delivery.body for item in package.decoding.DECODER.items_of(package.delivery(body))] == [stored]


@both_decoders
def test_branch_without_the_list_is_a_dead_letter_until_the_list_is_optional(inbox, decoder):
    package = package_for(EVERY, TABLE + decoder)
    assert inbox.deliver(package, WITH_STATUSES) == "ACKNOWLEDGE"
    assert inbox.ids == "ad"
    assert inbox.letters("error") == ["body.entry.0.changes.1.messages is missing (found only statuses)"]
    assert list(map(json.loads, inbox.letters("body"))) == [WITH_STATUSES]
    assert (inbox.replay(package).code, inbox.letters("id")) == (1, [1])
    assert inbox.replay(package_for(EVERY, TABLE + decoder, optional=True)).code == 0
    assert (inbox.ids, inbox.letters("id")) == ("ad", [])


def test_without_a_table_a_branch_without_the_list_dead_letters_the_delivery(inbox):
    assert (inbox.deliver(package_for(EVERY, ""), WITH_STATUSES), inbox.ids) == ("DEAD_LETTER", "ad")


def test_optional_list_may_be_absent_but_not_invalid():
    package = package_for(EVERY, optional=True)
    assert ids_in(package, WITH_STATUSES) == ["a", "d"]
    assert ids_in(package, {"entry": [{"changes": None}, {}, None]}) == []
    for body, path in [
        (body_of([{"messages": {"id": "a"}}]), "body.entry.0.changes.0.messages"),
        ({"entry": {"changes": [change("a")]}}, "body.entry"),
    ]:
        assert str(package.error("DECODER.items_of", body)) == f"{path} is not a valid list (found an object)"


@both_decoders
def test_delivery_with_skipped_items_is_stored_and_recovered_with_a_star(inbox, decoder, caplog):
    package = package_for(FIRST, TABLE + decoder)
    assert (inbox.deliver(package, FOUR_MESSAGES), inbox.ids) == ("ACKNOWLEDGE", "ab")
    assert any(record.levelname == "ERROR" and "skips 2 of 4 items" in record.message for record in caplog.records)
    stored = inbox.letters("id")
    assert list(map(json.loads, inbox.letters("body"))) == [FOUR_MESSAGES]
    assert (inbox.replay(package).code, inbox.letters("id")) == (1, stored)
    assert inbox.replay(package_for(EVERY, TABLE + decoder)).code == 0
    assert (inbox.ids, inbox.letters("id")) == ("abcd", [])


def test_skipped_items_are_recovered_although_another_branch_lacks_the_list(inbox):
    inbox.deliver(package_for(FIRST), WITH_STATUSES)
    assert inbox.replay(package_for(EVERY)).code == 1
    assert inbox.ids == "ad"
    assert list(map(json.loads, inbox.letters("body"))) == [WITH_STATUSES]


def test_optional_index_does_not_hide_the_items_after_it(inbox):
    inbox.deliver(package_for(FIRST, optional=True), body_of([{"statuses": []}, change("a")]))
    assert "skips 1 of 1 items" in inbox.letters("error")[0]


def test_without_a_table_skipped_items_dead_letter_the_delivery(inbox):
    assert (inbox.deliver(package_for(FIRST, ""), FOUR_MESSAGES), inbox.ids) == ("DEAD_LETTER", "ab")
    assert (inbox.deliver(package_for(EVERY, ""), FOUR_MESSAGES), inbox.ids) == ("ACKNOWLEDGE", "abcd")


def test_without_a_table_an_index_that_skips_nothing_is_acknowledged(inbox):
    assert (inbox.deliver(package_for(FIRST, ""), body_of([change("a", "b")])), inbox.ids) == ("ACKNOWLEDGE", "ab")


@both_decoders
def test_item_stored_under_an_index_replays_as_itself_under_a_star(inbox, decoder):
    inbox.deliver(package_for(SECOND, TABLE + decoder), FOUR_MESSAGES, failing="d")
    assert inbox.replay(package_for(EVERY, TABLE + decoder)).code == 0
    assert (inbox.ids, inbox.letters("id")) == ("dabc", [])


def test_index_alone_is_not_guessed_to_mean_one_of_several_lists():
    stored_earlier = (FOUR_MESSAGES, {"x-inbox-item": 0})
    indexed = package_for(SECOND, TABLE + OWN_DECODER)
    assert indexed.decoding.key_of(indexed.delivery(*stored_earlier)).event_id == "d"
    error = package_for(EVERY, TABLE + OWN_DECODER).error("key_of", *stored_earlier)
    assert "Restore the `producer.each`" in str(error)


def test_dead_letter_survives_the_correction_of_a_path(inbox):
    inbox.deliver(package_for(EVERY, fields=OUTER_FIELDS.replace("body.account", "body.acount")), FOUR_MESSAGES)
    assert set(inbox.letters("error")) == {"whole_body.acount is missing (found only account, entry)"}
    assert inbox.replay(package_for(EVERY, fields=OUTER_FIELDS)).code == 0
    assert [sent.account for sent in inbox.received] == ["shop"] * 4


def test_size_of_an_item_does_not_depend_on_the_batch():
    package = package_for(EVERY, fields=OUTER_FIELDS)
    sizes = set()
    for count in (100, 1000):
        many = change(*"a" * count, contacts=[{"name": "Ann"}] * count)
        items = package.decoding.DECODER.items_of(
            package.delivery(body_of([many], account="shop", log=["x" * 20] * count))
        )
        sizes |= {len(item.delivery.body) for item in items}
        last = package.decoding.read_sent(items[-1].delivery)
        assert (last.account, last.contact) == ("shop", "Ann")
    (size,) = sizes
    assert size < 200


def test_limits_apply_to_all_lists_together_and_to_what_the_items_copy():
    package = package_for(EVERY, "limits: {items: 3, decompressed: 1KiB}", fields=OUTER_FIELDS)
    for body, expected in [
        (FOUR_MESSAGES, "has more than 3 items"),
        (body_of([change(*"abc")], account="x" * 400), "read more than 1024 bytes from `whole_body`"),
    ]:
        error = package.error("DECODER.items_of", body)
        assert isinstance(error, package.core("decoding.errors").TooLarge)
        assert expected in str(error)


def test_without_each_the_whole_body_is_the_body():
    spec = "messages: {Sent: {id: {type: string, from: whole_body.id}}}\nconsumers: {chat: {handles: Sent}}\n"
    package = Package(KAFKA + spec)
    assert package.decoding.read_sent(package.delivery({"id": "a"})).id == "a"
