"""Commands report errors as one line and an exit code, without a traceback or a password."""

import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from sqlalchemy import URL, create_engine, make_url

from tests.runtime.external_effects.harness import ASYNC_SPEC, SPEC, ExternalInbox
from tests.runtime.guards.delivery import Counter
from tests.runtime.guards.roles import SERVERS, give, role, run_printed_grants
from tests.runtime.operations.markers import OLD, YOUNG, left, mark
from tests.support.command_line import SECRET, Call, command_line_of, one_line
from tests.support.generated import environment, generated
from tests.support.printed import printed_command

BY_HAND = ("a", "--consumer", "slow", "--reason", "who knows")
COMMANDS = (
    ("why", "a"),
    ("stats",),
    ("purge",),
    ("purge", "--dry-run"),
    ("sweep",),
    ("unfinished",),
    ("park", *BY_HAND),
    ("release", *BY_HAND),
)
ASYNC = {
    "sqlite": "sqlite+aiosqlite",
    "postgresql": "postgresql+asyncpg",
    "mariadb": "mariadb+asyncmy",
    "mysql": "mysql+asyncmy",
}


@pytest.mark.parametrize("on", ASYNC)
@pytest.mark.parametrize("spec", [SPEC, ASYNC_SPEC], ids=["sync", "async"])
def test_commands_work_on_an_empty_inbox(
    inbox_on: Callable[[str], ExternalInbox], call: Call, on: str, spec: str
) -> None:
    url = inbox_on(on).engine.url
    if spec is ASYNC_SPEC:
        pytest.importorskip(ASYNC[on].partition("+")[2])
        url = url.set(drivername=ASYNC[on])
    for arguments in COMMANDS:
        result = call(generated(spec), url, *arguments)
        assert (result.code, result.err) == (int("a" in arguments), "")
        assert call(generated(spec), url, *arguments, "--json").data is not None


@pytest.mark.parametrize("on", ASYNC)
def test_missing_or_outdated_table(
    inbox_on: Callable[..., ExternalInbox], call: Call, on: str, request: pytest.FixtureRequest
) -> None:
    url: URL = request.getfixturevalue(f"{on}_url").set(drivername=inbox_on(on).engine.url.drivername)
    engine = create_engine(url)
    for table in ("something (id INTEGER)", "inbox (id INTEGER, message_id VARCHAR(100), consumer VARCHAR(200))"):
        with engine.begin() as connection:
            connection.exec_driver_sql(f"CREATE TABLE {table}")
        for arguments in COMMANDS:
            assert "Check that the migrations have run" in one_line(call(generated(SPEC), url, *arguments), 3)
    engine.dispose()


# Without external effects, the commands need fewer privileges.
PLAIN = """
inbox: orders
dialects: [postgresql, mysql, mariadb]
key: {message_id: string(100)}
consumers: [credit]
retention: 30d
"""


@pytest.mark.parametrize("on", SERVERS)
@pytest.mark.parametrize("spec", [SPEC, PLAIN], ids=["claimed", "plain"])
def test_required_privileges(inbox_on: Callable[[str], ExternalInbox], call: Call, on: str, spec: str) -> None:
    inbox, package = inbox_on(on), generated(spec)
    counter = Counter(inbox.package, inbox.engine)
    mark(inbox, OLD, 2)
    with role(counter) as limited:
        needs: str = command_line_of(package).connector.grants[on]
        commands = COMMANDS if spec is SPEC else COMMANDS[:4]
        for arguments in commands:
            assert f"the required privileges. {needs}" in one_line(call(package, limited.url, *arguments), 3)
        give(counter, limited, [needs.replace(", DELETE", "")])
        run_printed_grants(inbox.engine, limited, one_line(call(package, limited.url, "purge"), 3))
        assert [call(package, limited.url, *arguments).err for arguments in commands] == [""] * len(commands)
    assert left(inbox.package, inbox.engine) == 0


@pytest.mark.parametrize("spec", [SPEC, ASYNC_SPEC], ids=["sync", "async"])
@pytest.mark.parametrize(
    ("url", "code", "about"),
    [
        (None, 2, "pass --url or set DATABASE_URL"),
        ("", 2, "pass --url or set DATABASE_URL"),
        (None, 2, "pass --sessions MODULE:NAME"),
        (f"postgresql//me:{SECRET}@host/shop", 2, "not of the form"),
        (f"postgresql+psycopg://me:{SECRET}@host:x{SECRET}/shop", 2, "not of the form"),
        (f"pgsql://me:{SECRET}@host/shop", 2, "pgsql"),
        (f"postgresql+nothing://me:{SECRET}@host/shop", 2, "nothing"),
        ("sqlite+pysqlite:///nowhere.db", 2, ""),
        ("mssql+pymssql://host/shop", 2, "mssql"),
    ],
)
@pytest.mark.combine("spec", "url")
def test_invalid_url_is_reported_in_one_line(
    call: Call, spec: str, url: str | None, code: int, about: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for arguments in COMMANDS:
        assert about in one_line(call(generated(spec), url, *arguments), code)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    ("url", "advice"),
    [
        ("sqlite:///a.db", "is not async. Name an installed driver, as in sqlite+aiosqlite://"),
        ("pgsql://host/shop", "as in postgresql+psycopg://"),
    ],
)
def test_unusable_driver_is_reported_with_one_from_the_spec(call: Call, url: str, advice: str) -> None:
    assert advice in one_line(call(generated(ASYNC_SPEC), url, "stats"), 2)


@pytest.mark.parametrize(
    "url",
    [
        f"postgresql+psycopg://me:{SECRET}@127.0.0.1:1/shop",
        f"postgresql+pg8000://me:{SECRET}@127.0.0.1:1/shop",
        f"mysql+pymysql://me:{SECRET}@127.0.0.1:1/shop",
        f"postgresql+asyncpg://me:{SECRET}@127.0.0.1:1/shop",
        f"mysql+asyncmy://me:{SECRET}@127.0.0.1:1/shop",
        f"mysql+aiomysql://me:{SECRET}@127.0.0.1:1/shop",
    ],
)
def test_connection_errors(call: Call, url: str, request: pytest.FixtureRequest) -> None:
    driver = make_url(url).get_driver_name()
    pytest.importorskip(driver)
    package = generated(ASYNC_SPEC if driver.startswith("a") else SPEC)
    one_line(call(package, url, "stats"), 3)
    server: URL = request.getfixturevalue(f"{make_url(url).get_backend_name()}_url")
    there = server.set(drivername=make_url(url).drivername)
    one_line(call(package, there.set(database="no_such_database"), "stats"), 3)
    one_line(call(package, there.set(username="nobody", password=SECRET), "stats"), 3)


def test_usage_errors(call: Call, inbox_on: Callable[[], ExternalInbox]) -> None:
    url = inbox_on().engine.url
    package = generated(SPEC)
    for arguments in ((), ("purg",), ("purge", "--limit", "x"), ("purge", "--plan", "200"), ("why",)):
        result = call(package, url, *arguments)
        assert (result.code, result.out) == (2, "") and "Traceback" not in result.err
    assert one_line(call(package, url, "why", ""), 2) != ""


def test_stats_and_purge_report_counts(call: Call, inbox_on: Callable[[], ExternalInbox]) -> None:
    inbox = inbox_on()
    mark(inbox, OLD, 3)
    mark(inbox, YOUNG, 2)
    url = inbox.engine.url
    stats = call(inbox.package, url, "stats", "--json").data
    assert [(row["consumer"], row["markers"], row["last_24_h"], row["can_be_purged"]) for row in stats] == [
        ("credit", 5, 0, 3)
    ]
    assert "3 markers have expired" in call(inbox.package, url, "stats").out
    assert call(inbox.package, url, "purge", "--dry-run").out.startswith("3 markers would be deleted: about 0 MB")
    assert call(inbox.package, url, "purge", "--limit", "2").out == "2 markers deleted\n"
    advice = call(inbox.package, url, "stats").out
    assert "1 marker has expired" in advice
    assert call(inbox.package, url, printed_command(advice, "purge"), "--json").data == {"rows": 1}
    assert "expired" not in call(inbox.package, url, "stats").out
    assert left(inbox.package, inbox.engine) == 2


def test_a_plan_needs_no_database(call: Call) -> None:
    result = call(generated(SPEC), None, "purge", "--plan", "10/s", "--json")
    assert result.data["rows"] == 10 * 30 * 86400
    assert "25,920,000 markers" in call(generated(SPEC), None, "purge", "--plan", "600/min").out
    assert call(generated(SPEC), "sqlite+aiosqlite://", "purge", "--plan", "10/s").code == 0


def test_package_runs_as_a_process(inbox_on: Callable[[], ExternalInbox]) -> None:
    inbox = inbox_on()
    completed = subprocess.run(
        [sys.executable, "-m", inbox.package.__name__, "stats", "--url", str(inbox.engine.url)],
        env=environment() | {"NO_COLOR": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (completed.returncode, completed.stdout, completed.stderr) == (
        0,
        "0 markers, 0 of them from the last 24 hours.\n",
        "",
    )


def test_the_help_is_short_and_complete(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    for package in (generated(SPEC), generated(ASYNC_SPEC)):
        result = call(package, None, "--help")
        assert result.code == 0 and all(f"  {name} " in result.out for name in ("why", "stats", "purge", "sweep"))
        assert max(map(len, result.out.splitlines())) <= 80


def test_purge_reports_a_foreign_key_to_a_marker(inbox_on: Callable[[str], ExternalInbox], call: Call) -> None:
    """The purge stops, and names the foreign key."""
    inbox = inbox_on("postgresql")
    mark(inbox, OLD, 2)
    with inbox.engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE letters (marker BIGINT CONSTRAINT letters_marker REFERENCES inbox)")
        connection.exec_driver_sql("INSERT INTO letters SELECT min(id) FROM inbox")
    try:
        result = one_line(call(inbox.package, inbox.engine.url, "purge"), 3)
        assert "letters_marker" in result and "migrations" not in result
    finally:
        with inbox.engine.begin() as connection:
            connection.exec_driver_sql("DROP TABLE letters")
