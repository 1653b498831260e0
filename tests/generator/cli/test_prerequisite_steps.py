"""What must happen before a migration or a deployment: a producer sends a new field, and a named schema exists."""

import re
import subprocess
import sys

import pytest

from tests.support.releases import Tree
from tests.support.warm_start import warm

HEAD = "inbox: orders\nmigrations: none\n"
WORKER = "broker: {kind: rabbitmq, client: pika}\n"
MESSAGE_ID = "message_id=11111111-1111-4111-8111-111111111111"


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


def with_fields(paid, line="sku: string", settings=WORKER):
    messages = f"messages: {{Line: {{{line}}}, Paid: {{lines: [Line], {paid}}}}}\n"
    return f"{HEAD}dialects: [sqlite]\n{settings}{messages}consumers: {{credit: {{handles: Paid}}}}\n"


def requested_fields(output):
    return re.findall(r"`([\w.]+)`", "".join(re.findall(r"make the producer send (.*)", output)))


def decodes(tree, body):
    (tree.root / "body.json").write_text(body)
    command = [sys.executable, "-m", "orders_inbox", "decode", "body.json", "--property", MESSAGE_ID]
    return subprocess.run(command, cwd=tree.root, env=warm(), capture_output=True, check=False).returncode == 0


def test_both_printed_ways_to_add_a_message_field_work(tree):
    old_body = '{"lines": [], "account": 7}'
    new_body = '{"lines": [], "account": 7, "currency": "EUR"}'
    assert requested_fields(tree.generate(spec=with_fields("account: int"))) == []
    assert decodes(tree, new_body), "the producer can go first"

    output = tree.generate(spec=with_fields("account: int, currency: string"))
    assert requested_fields(output) == ["currency"]
    assert (decodes(tree, old_body), decodes(tree, new_body)) == (False, True)

    optional = re.search(r"make the field optional.* as in `(.*)`", output)[1]
    assert requested_fields(tree.generate(spec=with_fields(f"account: int, currency: {optional}"))) == []
    assert decodes(tree, old_body)


def test_only_fields_that_an_older_message_can_lack_are_requested(tree):
    tree.generate(spec=with_fields('account: int, note: "string?"'))
    edited = with_fields("owner: {type: int, from: account}, note: string", line="sku: string, size: int")
    assert sorted(requested_fields(tree.generate(spec=edited))) == ["lines.size", "note"]


def test_a_field_is_identified_by_its_location(tree):
    tree.generate(spec=with_fields("owner: {type: int, from: account}, total: {type: int, from: amount}"))
    edited = with_fields("owner: {type: int, from: account}, total: int")
    assert requested_fields(tree.generate(spec=edited)) == ["total"]


def test_no_order_if_the_application_decodes_its_messages(tree):
    tree.generate(spec=with_fields("account: int", settings=""))
    assert requested_fields(tree.generate(spec=with_fields("account: int, currency: string", settings=""))) == []


@pytest.mark.parametrize(
    ("edits", "expected"),
    [
        (["dialects: [postgresql]\nschema: public"], []),
        (["dialects: [mssql]\nschema: dbo"], []),
        (["dialects: [postgresql]\nschema: events\ntable: {name: inbox, was: inbox}"], []),
        (["dialects: [postgresql]\nschema: Events"], [("PostgreSQL", '"Events"')]),
        (
            [
                "dialects: [postgresql]\nschema: events",
                "dialects: [postgresql]\nschema: events\nuniqueness: constraint",
            ],
            [],
        ),
        (
            ["dialects: [postgresql]\nschema: events", "dialects: [postgresql, mysql]\nschema: events"],
            [("MySQL", "events")],
        ),
        (
            ["dialects: [postgresql]", "dialects: [postgresql]\nschema: events\ntable: {name: inbox, was: inbox}"],
            [("PostgreSQL", "events")],
        ),
    ],
    ids=["public", "dbo", "adopted", "quoted", "later change", "added dialect", "moved"],
)
def test_schema_is_created_when_a_migration_first_needs_it(tree, edits, expected):
    outputs = [tree.generate(spec=f"{HEAD}runtime: none\nconsumers: [credit]\n{edit}\n") for edit in edits]
    assert re.findall(r"on (.*), create the schema unless it exists: CREATE SCHEMA (.*)", outputs[-1]) == expected
