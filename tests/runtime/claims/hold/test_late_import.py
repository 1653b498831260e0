"""The guards also work if a route imports the package, or if all of the package's imports are lazy."""

import subprocess
import sys

import pytest

from tests.runtime.claims.hold.drivers import on
from tests.runtime.claims.hold.packages import package
from tests.runtime.claims.hold.tables import NOTHING
from tests.support.generated import environment
from tests.support.warm_start import warm

late = pytest.mark.parametrize("way", ["in the route", "lazily"])


@pytest.fixture
def run(runtime, url, tables):
    """Provide a function that runs a route of late_import.py, and returns the lines that it prints."""
    tables.clear()

    def run(way, route):
        arguments = [package(runtime, "managed").__name__, url.render_as_string(False), way, route]
        command = [sys.executable, "-m", "tests.runtime.claims.hold.late_import", *arguments]
        result = subprocess.run(command, env=warm(environment()), capture_output=True, text=True, timeout=120)
        assert result.returncode == 0, result.stderr
        return result.stdout.splitlines()

    return run


@on("psycopg")
@pytest.mark.parametrize(
    ("way", "reason"),
    [
        ("in the route", "Import the package at startup"),
        ("lazily", "Import the package at startup"),
        ("at startup", "ran `SET LOCAL SEARCH_PATH`"),
    ],
)
def test_a_second_event_does_not_run_without_the_tenant(run, tables, way, reason):
    first, second, after_close = run(way, "two_events")
    assert (first, after_close) == ("PROCESSED", "PROCESSED")
    assert reason in second
    assert tables.stored() == ("aa", 2)


@on("pymysql")
@late
def test_a_new_snapshot_does_not_commit_the_routes_write(run, tables, way):
    assert run(way, "failing_handler") == ["division by zero"]
    assert tables.stored() == NOTHING


@on("psycopg")
@late
def test_a_change_in_the_routes_session_is_noticed(run, tables, way):
    (error,) = run(way, "change_in_the_routes_session")
    assert "uncommitted writes in another session" in error
    assert tables.stored() == NOTHING
    assert run(way, "untouched_session") == ["PROCESSED"]


@on("psycopg")
@late
@pytest.mark.parametrize("runtime", ["copy"])
def test_the_runtime_rejects_a_lasting_setting(run, tables, way):
    (error,) = run(way, "lasting_setting")
    assert "outlasts the transaction" in error
    assert tables.stored() == NOTHING
