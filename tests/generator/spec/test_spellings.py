"""A spelling with one possible meaning gives the same inbox as ours."""

import copy

import pytest

from inboxgen import spec
from inboxgen.spec.report import Report
from inboxgen.spec.source import parse
from inboxgen.spec.spelling.translation import translate
from tests.generator.spec.specs import EXAMPLES, findings, load_text, with_required_keys

PAID = "messages: {Paid: {amount: int}}\n"
KEY_TYPES = {
    "bigint": ["int", "integer", "long", "SMALLINT", "Int64", "BigInt"],
    "uuid": ["UUID", "Guid", "uniqueidentifier", "uuid.UUID"],
    "string(64)": ["str(64)", "VARCHAR (64)", "nvarchar(64)", "char(64)", "text(64)", "character varying(64)"],
    "bytes(16)": ["varbinary(16)"],
}
FIELD_TYPES = {
    "string": ["str", "String", "varchar(100)", "string(100)", "nvarchar(max)"],
    "int": ["integer", "Int32"],
    "bigint": ["long"],
    "bool": ["boolean"],
    "bytes": ["byte[]"],
    "datetime": ["timestamp", "DateTimeOffset", "datetime.datetime"],
    "decimal(18, 2)": ["NUMERIC(18, 2)"],
    "int?": ["Optional[int]", "int | None", "None|int", "Nullable<int>", "integer?"],
    "[string]": ["list[str]", "List<string>", "string[]", "[str]", "typing.List[str]"],
    "[[Line?]]": ["list[list[Line | None]]"],
    "{type: [Line], optional: true}": ["Optional[list[Line]]", "list[Line] | None"],
    "json": ["dict[str, Any]", "jsonb"],
}
FIELD = "messages:\n  Line: {}\n  Paid:\n    value: "
SAME = [
    ("Dialects: [Postgres, SQL Server, sqlite3]", "dialects: [postgresql, mssql, sqlite]"),
    ("dialect: SQL Server", "dialects: [mssql]"),
    ("consumer: Send-Mail", "consumers: [Send-Mail]"),
    ("consumerNames: [a, b]", "consumers: [a, b]"),
    ("keyColumns: {TenantId: long, Type: {Type: Guid}}", "key: {TenantId: bigint, Type: uuid}"),
    ("Key: kafka", "key: kafka"),
    *(
        (f"uniqueness: {word}", "uniqueness: alternate-key")
        for word in ("alternate_key", "AlternateKey", "constraint", "unique-constraint")
    ),
    ("uniqueness: index", "uniqueness: unique-index"),
    ("key: [message_id]", "key: message-id"),
    ("key_columns: [message_id, consumer]", "key: {message_id: uuid}"),
    ("async: true", "api: async"),
    ("Async: false", "api: sync"),
    ("schema: Per_Tenant", "table: {schema: Per_Tenant}"),
    ("Schema: dbo\ntable_name: Seen", "table: {name: Seen, schema: dbo}"),
    ("table: {Name: Seen}\nschema: dbo", "table: {name: Seen, schema: dbo}"),
    ("runtime: None\nextras: service-session", "runtime: none\nextras: [service_session]"),
    ("extraColumns: {EventType: varchar(9)}", "extra_columns: {EventType: string(9)}"),
    ("retention: 14 days", "retention: 14d"),
    ("retention: 1 Week", "retention: 1w"),
    ("retention: 90 minutes", "retention: 90m"),
    ("broker: {Kind: RabbitMQ, lockDuration: 30 seconds}", "broker: {kind: rabbitmq, lock_duration: 30s}"),
    (
        PAID + "consumers: {Handles: {Handles: Paid, fingerprint: amount}}",
        PAID + "consumers: {Handles: {handles: Paid, fingerprint: [amount]}}",
    ),
    ("Messages: {Guid: {}, A: {b: 'list[Guid]'}}", "messages: {Guid: {}, A: {b: [Guid]}}"),
    *((f"key:\n  ref: {other}", f"key:\n  ref: {ours}") for ours, others in KEY_TYPES.items() for other in others),
    *((FIELD + other, FIELD + ours) for ours, others in FIELD_TYPES.items() for other in others),
]


@pytest.mark.parametrize(("other", "ours"), SAME)
def test_another_spelling_gives_the_same_inbox(tmp_path, other, ours):
    assert load_text(tmp_path, with_required_keys(other, ours)) == load_text(tmp_path, with_required_keys(ours))


def test_a_valid_spec_is_not_translated():
    users_names = (
        "key: {Dialect: uuid, schema: bigint}\nnames: {Dialect: Postgres}\ntable: {name: Index, schema: PerTenant}\n"
        "messages: {String: {}, Ignore: {Type: String, str: String?}}\nconsumers: {Async: {tombstones: Ignore}}"
    )
    for text in (users_names, *(path.read_text(encoding="utf-8") for path in EXAMPLES)):
        report = Report("orders.yaml")
        data = parse(text, report)
        before = copy.deepcopy((data, report))
        translate(data, report)
        assert (data, report) == before


@pytest.mark.parametrize(
    ("text", "code", "line", "column"),
    [
        ("retention: 6M", "E208", 1, 12),
        ("key: message_id", "E205", 1, 6),
        ("key: CloudEvents", "E205", 1, 6),
        ("key_columns: kafka", "E203", 1, 14),
        ("keyColumns:\n  ref: str", "E206", 2, 8),
        ("key:\n  ref: Optional[int]", "E206", 2, 8),
        ("names: {ReceivedAt: seen}", "E308", 1, 9),
        ("messages: {A: {All: int}}\nconsumers: {a: {handles: A, fingerprint: All}}", "E205", 2, 42),
        ("dialect: sqlite", "E107", 1, 1),
        ("api: sync\nasync: true", "E107", 2, 1),
        ("Table: a\ntable_name: a", "E107", 2, 1),
        ("schema: a\ntable: {schema: a}", "E107", 1, 1),
        ("dialects: [postgresql, postgres]", "E303", 1, 24),
        ("schema: a\ntable: b.c", "E333", 2, 8),
        ("table: a\nschema: b\ndialects: sqlite", "E315", 2, 9),
        ("schema: b\ntable_name: a%", "E306", 2, 13),
        ("Runtime: None\nschema: per-tenant", "E326", 2, 1),
        ("runtime: none\nconsumers: {a: {fastPath: true}}", "E326", 2, 17),
        ("Transaction: Caller\nTelemetry: true", "E326", 2, 1),
    ],
)
def test_an_error_points_at_what_the_author_wrote(tmp_path, text, code, line, column):
    (found,) = findings(tmp_path, with_required_keys(text))
    assert (found.code, found.location.line, found.location.column) == (code, line, column)


@pytest.mark.parametrize(
    ("text", "expected"),
    [("Decoder: JSON", []), ("Telemetry: true\nRuntime: copy", []), ("Telemetry: true", ["`telemetry`"])],
)
def test_the_standalone_note_sees_the_translation(tmp_path, text, expected):
    load_text(tmp_path, with_required_keys(text))
    assert spec.options_adding_runtime(tmp_path / "orders.yaml") == expected
