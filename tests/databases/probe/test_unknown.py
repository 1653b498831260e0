"""An old server is a problem, and a check that cannot run is never reported as healthy."""

import pytest
from sqlalchemy import create_engine, event

from tests.databases.probe.conftest import is_healthy


def ask_with_replacement(probed, old, new):
    """Probe a real server, with one expression replaced in the statements that it receives."""
    engine = create_engine(probed.account.url)

    @event.listens_for(engine, "before_cursor_execute", retval=True)
    def rewrite(connection, cursor, statement, parameters, context, executemany):
        return statement.replace(old, new), parameters

    try:
        return probed.ask(engine)
    finally:
        engine.dispose()


@pytest.mark.parametrize(
    ("on", "function", "too_old", "oldest"),
    [
        ("postgresql", "current_setting('server_version_num')", "110022", "120000"),
        ("mysql", "VERSION()", "8.0.9-log", "8.0.17"),
        ("mariadb", "VERSION()", "10.5.27-MariaDB", "10.6.0-MariaDB"),
        ("sqlite", "sqlite_version()", "3.9.2", "3.36.0"),
        ("sqlite", "sqlite_version()", "3.35.4", "3.35.5"),
    ],
)
def test_a_version_below_the_oldest_is_reported(probed_on, on, function, too_old, oldest):
    answer = ask_with_replacement(probed_on(on), function, f"'{too_old}'")
    assert not answer.ok and answer.text.startswith("version: ")
    assert is_healthy(ask_with_replacement(probed_on(on), function, f"'{oldest}'").data)


@pytest.mark.parametrize("on", ["sqlite"])
@pytest.mark.parametrize(
    ("catalog", "check", "ok"), [("pragma_index_list", "key", False), ("pragma_synchronous", "durability", True)]
)
def test_only_an_essential_unknown_check_fails_the_command(probed_on, on, catalog, check, ok):
    answer = ask_with_replacement(probed_on(on), catalog, "no_such_catalog")
    assert (answer.ok, answer.data["status"]) == (ok, "unknown")
    assert f"unknown: could not check {check}: no such table" in answer.text
    assert "no problems" not in answer.text
