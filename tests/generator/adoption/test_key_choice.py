"""`adopt` proposes a key only if the evidence agrees, and never one that the database generates."""

import re
import shlex

import pytest
import yaml

from tests.generator.adoption.inboxes import install, is_new
from tests.generator.changes.databases import url_of
from tests.support.repositories import execute

GENERATED = [
    ("postgresql", "uuid DEFAULT gen_random_uuid()"),
    ("postgresql", "text DEFAULT 'evt_'::text || gen_random_uuid()"),
    ("postgresql", "varchar(40) GENERATED ALWAYS AS (md5(note)) STORED"),
    ("mysql", "binary(16) DEFAULT (uuid_to_bin(uuid()))"),
    ("mariadb", "uuid DEFAULT uuid()"),
    ("sqlite", "text DEFAULT (lower(hex(randomblob(16))))"),
]


def key_of(result):
    assert result.code == 0, result.err
    return list(yaml.safe_load(result.out)["key"])


@pytest.mark.parametrize(("engine", "definition"), GENERATED)
def test_generated_column_is_not_proposed(engine, definition, request, adopt, adopt_live):
    url = url_of(request, engine)
    script = f"CREATE TABLE hooks (note varchar(40), event_id {definition} UNIQUE)"
    execute(url, script)
    for result in (adopt(script, engine), adopt_live(url, "hooks")):
        assert (result.code, result.out) == (2, "")
        assert "the database generates event_id" in result.err
        assert "--key" in result.err


@pytest.mark.parametrize(
    ("dialect", "script"),
    [
        ("mssql", "CREATE TABLE t (EventId uniqueidentifier PRIMARY KEY DEFAULT NEWID())"),
        ("mssql", "CREATE TABLE t (EventId bigint PRIMARY KEY DEFAULT (NEXT VALUE FOR dbo.Numbers))"),
        (
            "mssql",
            """CREATE TABLE t (EventId uniqueidentifier PRIMARY KEY)
            ALTER TABLE t ADD CONSTRAINT DF_t DEFAULT (newsequentialid()) FOR [EventId]
            ALTER TABLE t ALTER COLUMN EventId uniqueidentifier NOT NULL""",
        ),
        ("postgresql", 'CREATE TABLE t ("EventId" uuid PRIMARY KEY DEFAULT "extensions"."uuid_generate_v4"())'),
        ("postgresql", 'CREATE TABLE t ("EventId" uuid UNIQUE); ALTER TABLE t ALTER "EventId" SET DEFAULT uuidv7()'),
        ("postgresql", 'CREATE TABLE t ("EventId" uuid DEFAULT gen_random_uuid())'),
    ],
)
def test_other_ways_to_generate_a_column(adopt, dialect, script):
    assert "the database generates EventId" in adopt(script, dialect).err


def test_unfit_columns_are_not_offered_as_the_key(adopt):
    script = "CREATE TABLE t (event_id uuid DEFAULT gen_random_uuid(), note text, processed_at timestamptz)"
    assert "Pass --key with one of: note. " in adopt(script, "postgresql").err


def test_default_of_a_domain_counts(request, adopt, adopt_live):
    url = url_of(request, "postgresql")
    statements = (
        "CREATE DOMAIN random_id AS uuid DEFAULT gen_random_uuid()",
        "CREATE DOMAIN row_id AS random_id",
        "CREATE TABLE hooks (event_id row_id PRIMARY KEY)",
    )
    execute(url, *statements)
    for result in (adopt(";".join(statements), "postgresql"), adopt_live(url, "hooks")):
        assert "the database generates event_id" in result.err


def test_constant_default_is_not_a_generated_value(url, adopt, adopt_live):
    script = """CREATE TABLE hooks (provider varchar(20) NOT NULL DEFAULT 'it''s now()', part int NOT NULL DEFAULT -1,
        event_id varchar(40) DEFAULT NULL, UNIQUE (provider, part, event_id))"""
    execute(url, script)
    for result in (adopt(script, url.get_backend_name()), adopt_live(url, "hooks")):
        assert key_of(result) == ["provider", "part", "event_id"]


@pytest.mark.parametrize(
    ("columns", "facts"),
    [
        ("n serial PRIMARY KEY, id text UNIQUE, request_id text", ["(id) is unique", "(request_id) is named"]),
        ("message_id text, delivery_id text UNIQUE", ["(delivery_id) is unique", "(message_id) is named"]),
        ("message_id text, event_id text", ["(message_id) is named", "(event_id) is named"]),
        ("message_id text UNIQUE, event_id text UNIQUE", ["(message_id) is unique", "(event_id) is unique"]),
        ("id text PRIMARY KEY, digest text UNIQUE", ["(id) is unique", "(digest) is unique"]),
        ("webhook_id uuid PRIMARY KEY, reference text UNIQUE", ["(webhook_id) is unique", "(reference) is unique"]),
        ("shop text, event_id text UNIQUE, UNIQUE (shop, event_id)", ["(event_id) is", "(shop, event_id) is"]),
        ("id bigint PRIMARY KEY, event_id text", ["(event_id) is named", "no unique key shows"]),
        ("id bigint PRIMARY KEY, content text", ["id seems to number the rows", "inside content"]),
        ("id serial, shop text, PRIMARY KEY (id, shop)", ["the database generates id"]),
        ("device text, sent timestamptz, UNIQUE (device, sent)", ["sent may differ"]),
        ("event_id text, status text, UNIQUE (event_id, status)", ["status may differ"]),
        ("shop text DEFAULT current_user, event_id text, UNIQUE (shop, event_id)", ["the database generates shop"]),
        ("event_id text UNIQUE, consumer text, handler text", ["--consumer with one of: consumer, handler"]),
    ],
)
def test_conflicting_evidence_is_left_to_the_user(adopt, columns, facts):
    result = adopt(f"CREATE TABLE t ({columns})", "postgresql")
    assert (result.code, result.out) == (2, "")
    assert all(fact in result.err for fact in facts), result.err


@pytest.mark.parametrize(
    ("columns", "key", "is_assumed"),
    [
        ("id uuid PRIMARY KEY, event_id text UNIQUE, request_id text", ["event_id"], False),
        ("webhook_id uuid PRIMARY KEY DEFAULT gen_random_uuid(), event_id text UNIQUE", ["event_id"], False),
        ("event_id text, created_at timestamptz, PRIMARY KEY (event_id, created_at)", ["event_id"], False),
        ("token uuid UNIQUE DEFAULT gen_random_uuid(), shop text, ref text, UNIQUE (shop, ref)", ["shop", "ref"], True),
        ("id bigint, consumer text, PRIMARY KEY (id, consumer)", ["message_id"], True),
        ("id text PRIMARY KEY", ["message_id"], True),
    ],
)
def test_key_with_one_kind_of_evidence_is_reported_as_assumed(adopt, columns, key, is_assumed):
    result = adopt(f"CREATE TABLE t ({columns})", "postgresql")
    assert key_of(result) == key
    assert ("assumed: The key is" in result.err) == ("# - The key is" in result.out) == is_assumed


def test_cap_table_with_the_options_from_the_guide(request, adopt_live, call):
    url = url_of(request, "mysql")
    execute(
        url,
        "CREATE TABLE `cap.received` (Id bigint PRIMARY KEY, `Group` varchar(200), Content longtext, StatusName text)",
        """INSERT INTO `cap.received` VALUES (71, 'billing', '{"Headers": {"cap-msg-id": "1"}}', 'Succeeded'),
            (72, 'billing', '{"Headers": {"cap-msg-id": "2"}}', 'Failed')""",
    )
    assert "Id seems to number the rows" in adopt_live(url, "cap.received").err
    options = ("--key", "Content", "--consumer", "Group", "--processed", "StatusName = 'Succeeded'")
    spec = adopt_live(url, "cap.received", *options).out
    package = install(spec.replace("  message_id:\n", """  message_id: Content ->> '$.Headers."cap-msg-id"'\n"""), url)
    assert call(package, url, "seed").code == 0
    assert [is_new(package, url, "billing", message_id=key) for key in ("1", "2", "71")] == [False, True, True]


def test_user_can_choose_a_generated_column(adopt):
    result = adopt("CREATE TABLE t (token uuid PRIMARY KEY DEFAULT gen_random_uuid())", "postgresql", "--key", "token")
    assert key_of(result) == ["token"]
    assert "warning: Generated key column token" in result.err


def test_id_inside_a_payload_must_be_extracted_by_the_user(request, adopt_live, call):
    url = url_of(request, "postgresql")
    execute(
        url,
        "CREATE TABLE hooks (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), payload json NOT NULL)",
        """INSERT INTO hooks (payload) VALUES ('{"id": "evt_1"}')""",
    )
    assert "If the id is inside payload" in adopt_live(url, "hooks").err
    result = adopt_live(url, "hooks", "--key", "payload", "--processed", "true")
    assert "`message_id:` has no value" in result.err
    assert "remove the line" not in result.err

    package = install(result.out.replace("    message_id:\n", "    message_id: payload ->> 'id'\n"), url)
    assert call(package, url, "seed").code == 0
    assert [is_new(package, url, "main", message_id=key) for key in ("evt_1", "evt_2")] == [False, True]


@pytest.mark.parametrize(
    ("columns", "arguments", "option"),
    [
        ('"order ref" text, "line ref" text', (), "--key"),
        ('"order ref" text, "line ref" text', ("--key", "ref"), "--key"),
        ("event_id text UNIQUE, consumer text, handler text", (), "--consumer"),
    ],
)
def test_each_offered_column_works_in_a_shell(adopt, columns, arguments, option):
    script = f"CREATE TABLE t ({columns})"
    offered = re.search(r"one of: ([^.\n]+)", adopt(script, "postgresql", *arguments).err)[1]
    for choice in offered.split(", "):
        assert adopt(script, "postgresql", option, *shlex.split(choice)).code == 0


@pytest.mark.parametrize("options", [(), ("--standalone",)])
def test_a_likely_consumer_column_that_is_left_out_is_named(sqlite_url, adopt, adopt_live, options):
    script = "CREATE TABLE seen (messageId varchar(80), processorName varchar(80))"
    execute(sqlite_url, script, "INSERT INTO seen VALUES ('a', 'billing'), ('a', 'email')")
    assumption = "processorName does not name the consumer"
    options += ("--key", "messageId")
    for result in (adopt(script, "sqlite", *options), adopt_live(sqlite_url, "seen", *options)):
        assert f"assumed: {assumption}" in result.err
        assert assumption in result.out

    fix = re.search(r"pass (--consumer \w+)", result.err)[1]
    fixed = adopt_live(sqlite_url, "seen", *options, *shlex.split(fix))
    assert list(yaml.safe_load(fixed.out)["consumers"]) == ["billing", "email"]
    assert assumption not in fixed.err
    assert assumption not in adopt(script, "sqlite", *options, "--key", "processorName").err
