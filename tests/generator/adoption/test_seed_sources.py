"""`seed` with unusual column types and schema names, and its progress reports."""

import sys

import pytest
from sqlalchemy import text

from inboxgen.runtime.operations.seed import report
from inboxgen.runtime.operations.seed.seeder import Seeded
from inboxgen.runtime.operations.seed.values import to_bytes, to_string, to_uuid
from tests.generator.adoption.inboxes import install, is_new, sessions_for
from tests.generator.adoption.seed_table import CREATE, INSERT, SPEC, row, uuid
from tests.generator.changes.databases import url_of
from tests.support.repositories import execute


def test_binary_columns_give_the_keys_that_deliveries_have(sqlite_url):
    execute(sqlite_url, CREATE)
    rows = [row(1, event_id=uuid(1).bytes, handler=b"credit"), row(2, event_id=str(uuid(2)).encode())]
    with sessions_for(sqlite_url).begin() as session:
        session.execute(INSERT, rows)
    package = install(SPEC, sqlite_url)
    assert package.seed(sessions_for(sqlite_url)).copied == 2
    assert [number for number in (1, 2, 3) if is_new(package, sqlite_url, "credit", message_id=uuid(number))] == [3]


@pytest.mark.parametrize("driver_type", [bytes, bytearray, memoryview])
def test_every_binary_type_of_a_driver_is_converted(driver_type):
    converted = to_bytes(driver_type(b"\xff"))
    assert (type(converted), converted) == (bytes, b"\xff")
    assert to_uuid(driver_type(uuid(1).bytes)) == uuid(1)


@pytest.mark.parametrize(("convert", "value"), [(to_string, 1.0), (to_string, b"\xff"), (to_bytes, "ff")])
def test_an_ambiguous_value_is_invalid(convert, value):
    with pytest.raises(ValueError, match=r"expected|decode"):
        convert(value)


def test_a_position_that_the_driver_rounds_does_not_loop_forever(request, call):
    url = url_of(request, "mariadb")
    execute(url, CREATE.replace("id INT", "id FLOAT"))
    with sessions_for(url).begin() as session:
        session.execute(INSERT, [row(1, id=0.1), row(2, id=0.2)])
    result = call(install(SPEC, url), url, "seed", "--page-size", "1")
    assert result.code == 2
    assert "the driver rounds `seed.page_by`" in result.err


def test_a_tenant_whose_name_looks_like_parameters(request, call):
    url = url_of(request, "postgresql")
    package = install(SPEC.replace(", sqlite, mysql, mariadb", "") + "table: {schema: per-tenant}\n", url)
    with sessions_for(url).begin() as session:
        session.execute(text(r'CREATE SCHEMA "100% \:acme"'))
        session.execute(text(r'SET LOCAL search_path = "100% \:acme"'))
        session.execute(text(CREATE))
        session.execute(INSERT, [row(1)])
        package.Marker.metadata.create_all(session.connection())
    result = call(package, url, "seed", "--schema", "100% :acme")
    assert "1 copied" in result.out, result


def test_progress_replaces_its_line_on_a_terminal(capsys, monkeypatch):
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    report.Progress(skipped=5).update(Seeded(rows=2))
    line = capsys.readouterr().err
    assert (line[0], line[1:-1].rstrip(), line[-1]) == ("\r", "7 rows read", "\r")


def test_progress_is_logged_at_intervals(capsys, monkeypatch):
    with monkeypatch.context() as patch:
        seconds = 0
        patch.setattr(report.time, "monotonic", lambda: seconds)
        progress = report.Progress(skipped=0)
        for seconds in range(25):
            progress.update(Seeded(rows=seconds))
    assert capsys.readouterr().err == "10 rows read\n20 rows read\n"
