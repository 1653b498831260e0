"""`from` in `extra_columns`."""

import re

import pytest

from inboxgen.diagnostics import SpecError
from inboxgen.spec import from_normal_form, load, normal_form, schema_of
from tests.support.typed_producers import mapping_consumers

BASE = "inbox: orders\ndialects: [sqlite]\n"
COLUMN = "extra_columns: {account: {type: string(20), from: %s}}\n"
WORKER = BASE + "broker: {kind: rabbitmq, client: pika}\n"
EACH = WORKER + "producer: {each: body.events, key: {message_id: body.id}}\n" + COLUMN % "whole_body.account.id"
UNTYPED = "consumers: [credit]\n"
EVERY_TYPE = mapping_consumers("credit")
TYPED = "consumers: {credit: {handles: Paid}}\nmessages: {Paid: {outer: {type: json, from: %s}}}\n"


@pytest.fixture
def inbox_of(tmp_path):
    def inbox_of(spec):
        (tmp_path / "orders.yaml").write_text(spec, encoding="utf-8")
        return load(tmp_path / "orders.yaml")

    return inbox_of


def test_a_path_is_in_the_lock_file_but_not_in_the_schema(inbox_of):
    first, second = (inbox_of(WORKER + UNTYPED + COLUMN % path) for path in ("body.account", "header.account"))
    assert from_normal_form(normal_form(second)).extra_paths == (("account", "header.account"),)
    assert schema_of(normal_form(first)) == schema_of(normal_form(second))


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        (BASE + UNTYPED + COLUMN % "id" + "runtime: none", "`from` cannot be combined with `runtime: none`"),
        (
            BASE + UNTYPED + COLUMN % "id" + "transaction: caller",
            "`from` cannot be combined with `transaction: caller`",
        ),
        (EACH + TYPED % "whole_body.acc", "only an extra column reads `whole_body.account.id`"),
        (EACH + TYPED % "whole_body.account.id.prefix", "only an extra column reads `whole_body.account.id`"),
    ],
)
def test_a_path_that_could_not_be_read_is_rejected(inbox_of, spec, expected):
    with pytest.raises(SpecError) as raised:
        inbox_of(spec)
    [diagnostic] = raised.value.diagnostics
    assert expected in diagnostic.what


@pytest.mark.parametrize(
    ("producer", "name", "path"),
    [
        ("stripe", "event_type", "body.type"),
        ("github", "type", "header.X-GitHub-Event"),
        ("masstransit", "message_type", "body.messageType.0"),
        ("{type: body.kind}", "type", "body.kind"),
    ],
)
def test_a_column_named_for_the_type_needs_a_path_if_the_type_is_elsewhere(inbox_of, producer, name, path):
    spec = f"{WORKER}{EVERY_TYPE}producer: {producer}\nextra_columns:\n  {name}:\n    type: string(100)\n"
    with pytest.raises(SpecError) as raised:
        inbox_of(spec)
    [diagnostic] = raised.value.diagnostics
    assert diagnostic.code == "E325"

    advised = [inbox_of(f"{spec}    {line}\n") for line in re.findall("`(from: .+?)`", diagnostic.fix)]
    assert [inbox.extra_paths for inbox in advised] == [((name, path),), ((name, name),)]


@pytest.mark.parametrize(
    ("producer", "name"),
    [
        ("stripe", "currency"),
        ("sns", "event_type"),
        ("{type: body.type}", "type"),
        ("{type: body.data.eventType, content: body.data, case: camel}", "event_type"),
    ],
)
def test_another_column_needs_no_path(inbox_of, producer, name):
    consumers = EVERY_TYPE if producer == "stripe" else UNTYPED
    inbox = inbox_of(f"{WORKER}{consumers}producer: {producer}\nextra_columns: {{{name}: string(100)}}\n")
    assert [column.field for column in inbox.table.extra] == [name]
