"""For each setting of the spec, an edit that changes the DDL is detected as a change or rejected.

Each setting takes each of its values in each base spec that accepts it. The settings come from the JSON Schema, and so
do the values of a choice or a switch. Any other new setting needs an entry in `VALUES`.
"""

import copy
import json
from functools import cache

import pytest
import yaml

from inboxgen.changes import detect
from inboxgen.diagnostics import SpecError
from inboxgen.schema import create_statements
from inboxgen.spec import json_schema, load

COMMON = yaml.safe_load("""
inbox: orders
runtime: copy
dialects: [postgresql]
key: {message_id: {type: string(100)}}
consumers: {credit: {handles: Order}}
messages: {Order: {note: {type: string}, id: uuid, buyer: uuid, version: bigint, step: int}, Paid: {id: uuid}}
# With fixed names, a change to the marker table cannot hide a change elsewhere.
table: {name: inbox}
names: {id: id, message_id: m, consumer: c, received_at: r, processed_at: p, primary_key: pk, dedup_key: ix}
""")
# Each base replaces some of the top-level settings above.
BASES = yaml.safe_load("""
marker table:
  dialects: [mssql]
standalone:
  runtime: none
  dialects: [sqlite]
  names: {}
  key: {message_id: {type: bytes(16)}}
  extra_columns: {kind: {type: string(40)}}
side tables:
  consumers: {credit: {handles: Order, ignore_older: {entity: id, version: version, carries: state}}}
  dead_letters: {max_failures: 3}
  outbox: {publishes: {Paid: {to: paid}}, broker: celery}
  seed: {table: seen, page_by: id, key: {message_id: id}, consumer: name, processed: done}
partitioned claims:
  table: {partition: {by: message_id}}
  key: {message_id: {type: string(100)}, tenant: uuid}
  consumers: {credit: {handles: Order, effect: external, lease: 1m}}
  broker: {kind: webhook, client: flask}
  producer: {key: {message_id: body.id, tenant: body.tenant}}
  retention: 90d
distributed:
  table: {distribute: {by: message_id}}
  key: {message_id: {type: string(100)}, tenant: uuid}
offsets:
  dialects: [mysql]
  key: kafka
  names: {}
  retention: 90d
  broker: {kind: kafka, client: confluent-kafka, time_to_live: 7d, dead_letter_replay: 1d, publisher_retry: 1d}
  outbox: {publishes: {Paid: {to: paid}}}
webhook:
  dialects: [mariadb]
  retention: 90d
  broker: {kind: webhook, client: flask}
  producer: {key: {message_id: body.id}, type: body.type, each: body.items}
  consumers: {credit: {handles: {ordered: Order}}}
  extra_columns: {kind: {type: string(40)}}
  dead_letters: true
""")
# Settings that are valid in no base by themselves, with the top-level settings that they need.
OWN_BASES = yaml.safe_load("""
fallback: {retention: 90d, broker: {kind: kafka, client: confluent-kafka}, key: {message_id: string(400)}}
import_name: {package: shop/orders_inbox}
broker: {retention: 90d, broker: {kind: kafka}}
broker.kind: {retention: 90d}
broker.sessions: {retention: 90d, dead_letters: true, broker: {kind: azure-service-bus, client: azure-servicebus}}
""")
# `*` stands for the first entry of a mapping. Each setting is also removed, and each edit is also undone.
VALUES = yaml.safe_load("""
app: [{sessions: "shop:sessions"}]
app.context: [shop:context]
app.flask: [shop:app]
app.metadata: [shop:metadata]
app.session_class: [shop:Session]
app.sessions: [shop:sessions]
broker.dead_letter_replay: [2d]
broker.epoch: ["2"]
broker.lock_duration: [10m]
broker.margin: [2d]
broker.max_deliveries: [20]
broker.publisher_retry: [2d]
broker.segment: [2d]
broker.time_to_live: [2d]
consumers: [[credit, a_consumer_with_a_much_longer_name]]
consumers.*.broker_name: [group]
consumers.*.handles: [Paid]
consumers.*.idempotency_window: [1d]
consumers.*.ignore: [[ping]]
consumers.*.ignore_older.entity: [buyer, [id, buyer]]
consumers.*.ignore_older.generation: [2]
consumers.*.ignore_older.version: [step]
consumers.*.lease: [2m]
consumers.*.result: [Paid]
consumers.*.stored_as: [billing]
consumers.*.tombstones: [ignore]
database_label: [billing]
dead_letters.max_failures: [5]
dialects: [[postgresql], [postgresql, mysql, mariadb, mssql, sqlite]]
drivers: [[psycopg]]
extra_columns.*.from: [body.other]
extra_columns.*.type: [string(80)]
extras: [[]]
import_name: [shop.orders_inbox]
inbox: [sales]
key.*.backfill: [unknown]
key.*.type: [string(200), ascii(100), bytes(32), digest]
key.*.was: [event_id]
limits: [{items: 5}]
limits.body: [1MiB]
limits.decompressed: [64MiB]
limits.items: [5]
max_retry_age: [2d]
messages: [{Order: {id: string, version: datetime}, Paid: {id: uuid}}]
messages.*.*.from: [remark]
messages.*.*.type: [int]
migrations.alembic: [db]
migrations.branch: [inbox]
migrations.database: [main]
migrations.section: [main]
mssql: [{online: true}]
names: [{primary_key: other}, {dedup_key: other}, {received_at: other}, {kind: other}, {state: other}]
outbox.celery_app: [shop:celery]
outbox.max_size: [8MiB]
outbox.publishes: [{Order: {to: ordered}}]
outbox.publishes.*.key: [id]
outbox.publishes.*.to: [other]
outbox.source: [/orders]
package: [shop/inbox]
producer.content: [body.data]
producer.key: [{message_id: body.other}]
producer.type: [body.other]
python: ["3.12"]
retention: [100d]
seed.consumer: [other]
seed.key: [{message_id: other}]
seed.page_by: [other]
seed.processed: [other]
seed.schema: [other]
seed.table: [other]
seed.time: [other]
table.distribute.by: [tenant]
table.distribute.colocate_with: [accounts]
table.name: [markers]
table.partition.by: [tenant]
table.partition.count: [4]
table.schema: [messaging, per-tenant]
table.was: [inbox, markers]
""")
# It is required and has one value, so it cannot be edited.
CONSTANT = "consumers.*.ignore_older.carries"


def settings_in(schema):
    """Return the dotted path of each setting, with the values that the schema lists for it."""
    settings = {}

    def visit(node, path):
        if path and path[-1] != "*":
            choices = [True, False] if node.get("type") == "boolean" else node.get("enum", [])
            settings.setdefault(".".join(path), []).extend(choices)
        if "$ref" in node:
            visit(schema["$defs"][node["$ref"].rpartition("/")[2]], path)
        for alternative in (*node.get("anyOf", ()), *node.get("oneOf", ()), *node.get("allOf", ())):
            visit(alternative, path)
        for key, child in node.get("properties", {}).items():
            visit(child, (*path, key))
        for child in (node.get("items"), node.get("additionalProperties"), *node.get("patternProperties", {}).values()):
            if isinstance(child, dict):
                visit(child, (*path, "*"))

    visit(schema, ())
    return settings


SETTINGS = settings_in(json_schema())
ddl = cache(create_statements)


def edited(base, setting, value):
    """Return the spec with that value, or without the setting for None. A spec with no place for it is unchanged."""
    spec = section = copy.deepcopy(base)
    *parents, name = setting.split(".")
    for parent in parents:
        section = next(iter(section.values()), None) if parent == "*" else section.setdefault(parent, {})
        if not isinstance(section, dict):
            return base
    if value is None:
        return base if section.pop(name, None) is None else spec
    section[name] = value
    return spec


@pytest.fixture(scope="module")
def load_text(tmp_path_factory):
    path = tmp_path_factory.mktemp("specs") / "orders.yaml"

    @cache
    def load_text(text):
        path.write_text(text)
        return load(path)

    return load_text


def assert_detected(old, new, edit):
    if detect(old, new):  # This includes the changes that are rejected.
        return
    for dialect in set(old.dialects) & set(new.dialects):
        assert ddl(new, dialect) == ddl(old, dialect), f"nothing detects {edit}"


@pytest.mark.parametrize("setting", sorted(SETTINGS.keys() - {CONSTANT}))
def test_an_edit_that_changes_the_ddl_is_detected_or_rejected(setting, load_text):
    bases = {setting: OWN_BASES[setting]} if setting in OWN_BASES else BASES
    is_edited = False
    for name, settings in bases.items():
        base = COMMON | settings
        old = load_text(json.dumps(base))
        for value in (None, *SETTINGS[setting], *VALUES.get(setting, ())):
            spec = edited(base, setting, value)
            try:
                new = load_text(json.dumps(spec))
            except SpecError:
                continue
            is_edited |= spec != base
            assert_detected(old, new, f"the edit to {value} in {name!r}")
            assert_detected(new, old, f"the edit from {value} in {name!r}")
    assert is_edited, f"no base accepts an edit of {setting}: add to VALUES or OWN_BASES"


def test_the_tables_name_only_settings():
    assert {*VALUES, *OWN_BASES} <= SETTINGS.keys()
    assert SETTINGS[CONSTANT] == ["state"]
