"""`probe --live` runs alongside consumers, finds faults that the catalog does not show, and leaves no rows."""

import signal
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from threading import Event
from typing import Any

import pytest
from sqlalchemy import URL, func, select
from sqlalchemy.orm import sessionmaker

from tests.databases.probe.conftest import Probed
from tests.databases.probe.damage import DROP_FAMILY, EVERY, KEY, SWALLOW
from tests.runtime.external_effects.harness import ASYNC_SPEC
from tests.runtime.inbox.shop import ASYNC_DRIVERS
from tests.support.generated import environment, generated
from tests.support.warm_start import warm

InboxFactory = Callable[[str], Probed]


def markers(probed: Probed) -> int:
    with probed.owner.connect() as connection:
        return int(connection.scalar(select(func.count()).select_from(probed.package.Marker)) or 0)


def live_only_faults(probed: Probed) -> str:
    """Return the faults that only the live probe finds."""
    return "; ".join(
        finding["found"] for finding in probed.ask(live=True).data["findings"] if finding["fault"] == "delivery"
    )


@pytest.mark.parametrize("on", EVERY)
def test_a_healthy_inbox_with_running_consumers(probed_on: InboxFactory, on: str) -> None:
    """The least privileged user sees no fault, and no consumer fails or is blocked for long."""
    probed, done = probed_on(on), Event()
    consume = probed.package.runtime.consume

    def work() -> int:
        number, sessions = 0, sessionmaker(probed.owner)
        while not done.is_set() or not number:
            key = probed.package.MessageKey(message_id=f"live {number}")
            assert consume(sessions, "credit", key, None, lambda session, _: None).outcome.name == "PROCESSED"
            number += 1
        return number

    with ThreadPoolExecutor(1) as pool:
        worker = pool.submit(work)
        try:
            # A deadlock with the consumer leaves the result unknown, and the advice is to probe again.
            answers = (probed.ask(live=True) for _ in range(10))
            answer = next(answer for answer in answers if "probe again" not in answer.text)
        finally:
            done.set()
        handled = worker.result()
    assert answer.data["findings"] == probed.baseline.data["findings"] and not answer.data["unseen"]
    assert answer.text.splitlines()[0] == "no problems found" or on == "mysql"
    assert markers(probed) == handled
    probed.run("DELETE FROM inbox")


@pytest.mark.parametrize("on", EVERY)
def test_async(probed_on: InboxFactory, on: str) -> None:
    pytest.importorskip(ASYNC_DRIVERS[on].partition("+")[2])
    probed, package = probed_on(on), generated(ASYNC_SPEC)
    url = probed.account.url.set(drivername=ASYNC_DRIVERS[on])
    completed = run(package.__name__, url, "probe", "--live")
    claim = "claim: sent after BEGIN, because the driver is asyncpg, not psycopg\n" if on == "postgresql" else ""
    assert completed.stdout == "no problems found\n" + claim or (on, completed.stdout.count("\n")) == ("mysql", 1), (
        completed.stdout + completed.stderr
    )
    assert markers(probed) == 0


def command(package: str, url: URL, *arguments: str) -> list[str]:
    shown = url.render_as_string(hide_password=False)
    return [sys.executable, "-m", package, *arguments, "--url", shown]


def run(package: str, url: URL, *arguments: str) -> subprocess.CompletedProcess[str]:
    completed = command(package, url, *arguments)
    return subprocess.run(completed, env=warm(environment()), capture_output=True, text=True, check=False, timeout=60)


DAMAGES: tuple[tuple[str, str, tuple[str, ...], tuple[str, ...]], ...] = (
    (
        "mysql",
        "the marker cannot be read back",
        ("CREATE TRIGGER other BEFORE INSERT ON inbox FOR EACH ROW SET NEW.message_id = UUID()",),
        ("DROP TRIGGER other",),
    ),
    (
        "mariadb",
        "two connections claimed one message",
        (DROP_FAMILY,),
        (f"CREATE UNIQUE INDEX {KEY} ON inbox (message_id, consumer)",),
    ),
    (
        "postgresql",
        "the claim was rejected, but no marker exists. After a key change",
        (SWALLOW, "CREATE TRIGGER quiet BEFORE INSERT ON inbox FOR EACH ROW EXECUTE FUNCTION swallow()"),
        ("DROP FUNCTION swallow CASCADE",),
    ),
    (
        "postgresql",
        "the id sequence of table inbox is behind the highest id",
        ("INSERT INTO inbox (id, message_id, consumer, received_at) VALUES (1000000000, 'a', 'credit', '2020-01-01')",),
        ("DELETE FROM inbox",),
    ),
)


@pytest.mark.parametrize(("on", "what", "damage", "repair"), DAMAGES)
def test_delivery_faults_are_reported(
    probed_on: InboxFactory, on: str, what: str, damage: tuple[str, ...], repair: tuple[str, ...]
) -> None:
    probed = probed_on(on)
    assert live_only_faults(probed) == ""
    probed.run(*damage)
    found = live_only_faults(probed)
    probed.run(*repair)
    assert what in found
    assert markers(probed) == 0


def test_killed_probe_leaves_no_marker(probed_on: InboxFactory) -> None:
    """The probe holds its claim for a fraction of a second, and is killed during that time."""
    probed = probed_on("postgresql")
    url = probed.account.url
    working = (
        f"SELECT COUNT(*) FROM pg_stat_activity WHERE usename = '{url.username}' AND state = 'idle in transaction'"
    )
    with probed.owner.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        process: Any = subprocess.Popen(
            command(probed.package.__name__, url, "probe", "--live"), env=warm(environment())
        )
        while not connection.exec_driver_sql(working).scalar():
            assert process.poll() is None
            time.sleep(0.02)
        process.kill()
        assert process.wait() == -signal.SIGKILL
    assert markers(probed) == 0
