"""A webhook's `property` paths, which read a tenant from the URL."""

import pytest
import yaml

from inboxgen.diagnostics import SpecError
from tests.generator.spec.specs import load

BASE = yaml.safe_load("""
dialects: [postgresql]
broker: {kind: webhook, client: fastapi}
key: {tenant: string(50), event_id: string(50)}
producer: {key: {tenant: property.tenant, event_id: body.id}}
messages: {Saved: {id: int, version: int, tenant: {type: string, from: property.tenant}}}
consumers: {a: {handles: Saved}}
""")
ID_ONLY = "key: {event_id: string(50)}, producer: {key: {event_id: body.id}}"
OWN_TABLES = "table: {schema: per-tenant}"
OLDER = "consumers: {a: {handles: Saved, ignore_older: {entity: %s, version: version, carries: state}}}"


def load_with(folder, text):
    return load(folder, **BASE | yaml.safe_load(f"{{{text}}}"))


@pytest.mark.parametrize(
    "text",
    [
        "",
        f"{ID_ONLY}, {OWN_TABLES}",
        OLDER % "[tenant, id]",
        f"{OLDER % 'id'}, {OWN_TABLES}",
        "messages: {Saved: {tenant: {type: string, from: tenant}}}",
    ],
)
def test_valid(tmp_path, text):
    assert load_with(tmp_path, text).url_parameters == ("tenant",)


@pytest.mark.parametrize(
    ("text", "code", "message"),
    [
        (ID_ONLY, "E378", "add `tenant: string(50)` to `key` and `tenant: property.tenant` to `producer.key`"),
        ("producer: {key: {tenant: header.tenant, event_id: body.id}}", "E378", "but the key does not"),
        (
            "producer: {content: property.kind, key: {tenant: property.tenant, event_id: body.id}}",
            "E378",
            "`property.kind`",
        ),
        ("extra_columns: {shop: {type: string(9), from: property.shop}}", "E378", "`property.shop`"),
        (
            "key: cloudevents, producer: cloudevents, consumers: {a: {handles: {saved: Saved}}}",
            "E378",
            "schema: per-tenant",
        ),
        (OLDER % "id", "E378", "but `ignore_older.entity` does not"),
        ("messages: {Saved: {a: {type: string, from: property.a.b}}}", "E371", "has no property `a.b`"),
        ("messages: {Saved: {tenant: string}}", "E378", "is read from the body, not from the URL"),
        ("key: {tenant: string(50)}, producer: {key: {tenant: property.tenant}}", "E309", "does not identify"),
        *(
            (f"producer: {{key: {{tenant: property.{name}, event_id: body.id}}}}", "E371", f"has no property `{name}`")
            for name in ("a-b", "class", "content_type", "message_id")
        ),
    ],
)
def test_invalid(tmp_path, text, code, message):
    with pytest.raises(SpecError) as raised:
        load_with(tmp_path, text)
    (diagnostic,) = raised.value.diagnostics
    assert diagnostic.code == code
    assert message in f"{diagnostic.what} {diagnostic.fix}"
