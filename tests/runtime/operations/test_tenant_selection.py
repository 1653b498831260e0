"""`--schema` selects the tenant, however a command connects. It is never ignored."""

import shlex
from datetime import UTC, datetime

import pytest
from sqlalchemy import NullPool, create_engine, update
from sqlalchemy.orm import sessionmaker

from tests.generator.changes.databases import url_of
from tests.runtime.operations.markers import create_with_expired_marker, left
from tests.support.generated import generated
from tests.support.repositories import execute

SPEC = f"""
inbox: orders
dialects: [postgresql]
table: {{schema: per-tenant}}
key: {{message_id: string(100)}}
consumers: [credit]
retention: 30d
app: {{sessions: "{__name__}:app_sessions"}}
"""
app_sessions = sessionmaker()


@pytest.fixture
def package():
    return generated(SPEC)


@pytest.fixture
def engines(request, package):
    """Provide engines for the default schema and for the tenant acme, each with an expired marker."""
    default = create_engine(url_of(request, "postgresql"), poolclass=NullPool)
    tenant = default.execution_options(schema_translate_map={None: "acme"})
    execute(default.url, "CREATE SCHEMA acme")
    for engine in (default, tenant):
        create_with_expired_marker(package, engine)
    return default, tenant


def test_the_schema_applies_to_application_sessions_on_another_url(package, engines, call):
    url = engines[0].url.render_as_string(hide_password=False)
    assert call(package, None, "purge", "--url", url, "--schema", "acme").code == 0
    assert [left(package, engine) for engine in engines] == [1, 0]


@pytest.mark.parametrize("has_default_bind", [False, True])
def test_a_factory_that_routes_the_inbox_by_binds_is_refused(package, engines, call, monkeypatch, has_default_bind):
    default = engines[0]
    factory = sessionmaker(default if has_default_bind else None, binds={package.Marker: default})
    monkeypatch.setattr(package, "sessions", factory, raising=False)
    result = call(package, None, "purge", "--sessions", f"{package.__name__}:sessions", "--schema", "acme")
    assert [left(package, engine) for engine in engines] == [1, 1]
    assert result.code == 2
    assert "--schema needs" in result.err


def test_the_purge_that_probe_prints_selects_the_probed_tenant(package, engines, call):
    default, tenant = engines
    with tenant.begin() as connection:
        connection.execute(update(package.Marker).values(received_at=datetime(2020, 1, 1, tzinfo=UTC)))
    url = default.url.render_as_string(hide_password=False)
    findings = call(package, None, "probe", "--url", url, "--schema", "acme", "--json").data["findings"]
    (fix,) = (finding["mend"] for finding in findings if finding["fault"] == "old-markers")
    _python, _flag, _module, *arguments = shlex.split(fix)
    assert call(package, None, *arguments, "--url", url).code == 0
    assert [left(package, engine) for engine in engines] == [1, 0]
