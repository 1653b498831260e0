"""`purge` deletes only what its options ask for."""

import pytest
from sqlalchemy import NullPool, create_engine
from sqlalchemy.orm import sessionmaker

from tests.generator.changes.databases import DRIVERS, url_of
from tests.runtime.operations.markers import OLD, create_with_expired_marker, left, mark
from tests.support.generated import SYNC, generated
from tests.support.repositories import execute

WITH_RESULTS = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
messages: {Receipt: {number: int}}
consumers: {credit: {result: Receipt}}
retention: 30d
"""


@pytest.mark.parametrize("option", ["--plan=0/s", "--limit=0"])
def test_a_zero_deletes_nothing(inbox_on, call, option):
    inbox = inbox_on("sqlite")
    mark(inbox, OLD, 3)
    assert call(inbox.package, inbox.engine.url, "purge", option, "--json").data["rows"] == 0
    assert left(inbox.package, inbox.engine) == 3


def test_a_negative_limit_is_a_usage_error(inbox_on, call):
    inbox = inbox_on("sqlite")
    result = call(inbox.package, inbox.engine.url, "purge", "--limit=-1")
    assert (result.code, "--limit must be 0 or more" in result.err) == (2, True)


@pytest.mark.parametrize("on", DRIVERS)
def test_a_dry_run_counts_stored_results(request, call, on):
    package = generated(WITH_RESULTS)
    engine = create_engine(url_of(request, on), poolclass=NullPool)
    create_with_expired_marker(package, engine, result="x" * 1000)
    result = call(package, engine.url, "purge", "--dry-run", "--json")
    assert result.data == {"rows": 1, "bytes": package.operations.purge.PURGER.bytes_per_row + 1000}
    assert left(package, engine) == 1


def test_the_schema_also_applies_to_the_sessions_of_the_application(request, call, monkeypatch):
    spec = SYNC.replace(", sqlite, mysql, mariadb", "") + "retention: 30d\ntable: {schema: per-tenant}\n"
    package = generated(spec)
    default = create_engine(url_of(request, "postgresql"), poolclass=NullPool)
    tenant = default.execution_options(schema_translate_map={None: "acme"})
    execute(default.url, "CREATE SCHEMA acme")
    create_with_expired_marker(package, default)
    create_with_expired_marker(package, tenant)
    monkeypatch.setattr(package, "sessions", sessionmaker(default), raising=False)
    assert call(package, None, "purge", "--sessions", f"{package.__name__}:sessions", "--schema", "acme").code == 0
    assert (left(package, default), left(package, tenant)) == (1, 0)
