"""Check the examples in the guide to keys and the table."""

import re
from uuid import UUID, uuid4

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import Session

from tests.support.generated import generated
from tests.support.pages import read_page, snippets, whole_section
from tests.support.repositories import Repository
from tests.support.trees import generate

PAGE = read_page("keys.md")
SPEC = "inbox: orders\nruntime: none\ndialects: [sqlite]\nconsumers: [credit, email]\ntransaction: caller\n"
KEY_EXAMPLES = re.findall(r"\| (?:`(key: .+)`|Nothing.*) \| `(MessageKey.+)` \|", PAGE)


def test_every_example_of_a_key_is_found():
    not_runnable = 'MessageKey(message_id=..., event_type="invoice.paid")'
    assert len(KEY_EXAMPLES) == PAGE.replace(not_runnable, "", 1).count("MessageKey(") > 0


@pytest.mark.parametrize(("setting", "expression"), KEY_EXAMPLES)
def test_each_consumer_claims_the_key_once(setting, expression):
    package = generated(SPEC + setting)
    key = eval(expression, {"MessageKey": package.MessageKey, "UUID": UUID, "text": str(uuid4())})
    engine = create_engine("sqlite://")
    package.Marker.metadata.create_all(engine)
    claimed = []
    for claim in [package.claim_credit, package.claim_email] * 2:
        with Session(engine) as session, session.begin():
            claimed.append(claim(session, key))
    engine.dispose()
    assert claimed == [True, True, False, False]


def test_the_listed_placeholders_are_rejected_only_as_the_whole_key():
    (sentence,) = re.findall(r"`MessageKey` rejects .*", whole_section("keys.md", "Choose a key"))
    placeholders = re.findall(r'`"(.+?)"`', sentence)
    assert len(placeholders) == 4
    one, two = (generated(f"{SPEC}key: {{{other}message_id: string(255)}}") for other in ("", "tenant: bigint, "))
    for text in placeholders:
        assert two.MessageKey(tenant=1, message_id=text).message_id == text
        with pytest.raises(ValueError, match="a placeholder"):
            one.MessageKey(message_id=text)


def test_a_derived_uuid_keeps_the_old_markers_and_accepts_other_ids():
    (code,) = [each for each in snippets("keys.md", "python") if "def as_uuid" in each]
    exec(code, names := {})
    as_uuid, package, earlier = names["as_uuid"], generated(SPEC), uuid4()
    engine = create_engine("sqlite://")
    package.Marker.metadata.create_all(engine)
    claimed = []
    for value in [earlier, *map(as_uuid, [str(earlier), earlier.hex.upper(), "evt_1", "evt_1", "evt_2"])]:
        with Session(engine) as session, session.begin():
            claimed.append(package.claim_credit(session, package.MessageKey(message_id=value)))
    engine.dispose()
    assert claimed == [True, False, False, True, False, True]
    with pytest.raises(ValueError, match="no id"):
        as_uuid("")


WORKER = (
    "inbox: orders\nruntime: library\ndialects: [sqlite]\nconsumers: [credit]\nbroker: {kind: rabbitmq, client: pika}\n"
)


@pytest.mark.parametrize(
    ("spec", "new_type", "is_advised"),
    [(SPEC, "string(255)", True), (SPEC, "ascii(255)", True), (SPEC, "bigint", False), (WORKER, "string(255)", False)],
    ids=["string", "ascii", "bigint", "worker"],
)
def test_r608_advises_that_only_for_text_ids_in_own_code(tmp_path, spec, new_type, is_advised):
    tree = Repository(tmp_path)
    assert tree.new(spec, "--init-alembic").code == 0
    answer = tree.new(f"{spec}key: {{message_id: {new_type}}}\n")
    assert (answer.code, "R608" in answer.output) == (3, True)
    assert ("`UUID(id)` or, only if that raises ValueError, `uuid5(NAMESPACE_URL, id)`" in answer.output) is is_advised


def test_every_column_is_explained():
    columns = generated(SPEC).Marker.__table__.columns
    assert re.findall(r"^\| `(\w+)` \|", whole_section("keys.md", "The table's columns"), re.MULTILINE) == [
        column.name for column in columns
    ]


def test_the_ef_core_table_has_the_stated_names_and_an_alternate_key(tmp_path):
    (spec,) = [each for each in snippets("keys.md", "yaml") if "ef-core" in each]
    (uniqueness,) = re.findall("`(uniqueness: .+?)`", PAGE)
    generate((spec + uniqueness).encode(), "orders.yaml", tmp_path)
    schema = (tmp_path / "golden/orders/mssql/schema.sql").read_text(encoding="utf-8")
    (sentence,) = re.findall(r"the table is `[^.]+", PAGE)
    table, *columns = re.findall(r"`(\w+)`", sentence)
    assert f"[{table}] (" in schema
    assert re.findall(r"^ +\[(\w+)\] ", schema, re.MULTILINE) == columns
    assert re.search(r"CONSTRAINT \S+ UNIQUE .*\(\[MessageId\], \[Consumer\]\)", schema)
