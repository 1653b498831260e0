"""The command `relay` starts, reports and stops like a worker."""

import socket
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.runtime.outbox.commands.harness import SECRET
from tests.support.generated import environment, generated
from tests.support.warm_start import warm

pytestmark = pytest.mark.usefixtures("full_shutdown")

# Only `outbox` enables commands here.
SPEC = """
inbox: orders
dialects: [sqlite]
messages: {Credited: {account: string, amount: int}}
consumers: [credit]
telemetry: true
app: {context: "tests.runtime.outbox.commands.context:context"}
outbox:
  broker: own
  publishes: {Credited: {to: credits, key: account}}
"""
TIMEOUT = 120


def wait_until(condition):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


@pytest.fixture(params=["sync", "async"])
def api(request):
    return request.param


@pytest.fixture
def outbox(deploy, sqlite_url, api):
    pytest.importorskip("opentelemetry.sdk")
    package = generated(f"{SPEC}api: {api}\n")
    sender = Path(package.__file__).with_name("sender.py")
    sender.write_text(f"from tests.runtime.outbox.commands.application import send_{api} as send\n")
    return deploy(sqlite_url, package)


@pytest.fixture
def log(tmp_path):
    return tmp_path / "log"


@pytest.fixture
def start(outbox, api, log):
    """Provide a function that starts the relay as a process, whose output goes to `log`."""
    url = outbox.engine.url.set(drivername="sqlite+aiosqlite" if api == "async" else "sqlite")
    command = [sys.executable, "-um", outbox.package.__name__, "relay", "--url", str(url)]
    with ExitStack() as stack, log.open("w") as output:

        def start_relay(*arguments):
            process = subprocess.Popen([*command, *arguments], env=warm(environment()), stdout=output, stderr=output)
            stack.enter_context(process)
            stack.callback(process.kill)
            return process

        yield start_relay


def test_dropping_a_failing_row_releases_its_key(outbox, start, log, tmp_path):
    failing, held = outbox.add(2)
    outbox.add(key="other")
    with outbox.engine.begin() as connection:
        connection.execute(outbox.table.update().where(outbox.table.c.id == failing).values(type="Rejected"))
    relay = start("--health-file", tmp_path / "healthy")
    wait_until((tmp_path / "healthy").exists)
    wait_until(lambda: outbox.ids() == [failing, held])

    command = (outbox.package, relay.args[relay.args.index("--url") + 1], "outbox")
    status = outbox.call(*command, "status").out
    outbox.call(*command, "drop", failing)
    wait_until(lambda: not outbox.ids())
    relay.terminate()
    assert relay.wait(TIMEOUT) == 0

    output = log.read_text()
    for text in (status, output):
        assert failing in text and "ValueError: the mailbox is full" in text
        assert SECRET not in text
    assert f"sent {held}, in context: True" in output
    assert "outbox_messages_total credits sent 2" in output
    assert "outbox_messages_total credits failed" in output


def test_hanging_send_is_reported_and_does_not_block_shutdown(outbox, start, log, tmp_path):
    liveness_file = tmp_path / "alive"
    liveness_file.touch()
    ids = outbox.add(to="hanging")
    relay = start("--stall-timeout", "0.2", "--grace", "0.1", "--liveness-file", liveness_file)
    wait_until(lambda: "is hanging" in log.read_text() and "relay: no progress" in log.read_text())
    wait_until(lambda: time.time() - liveness_file.stat().st_mtime > 1)
    command = (outbox.package, relay.args[relay.args.index("--url") + 1], "outbox", "status")
    wait_until(lambda: "stuck: send did not return" in outbox.call(*command).out)
    assert ids[0] in outbox.call(*command).out and ids[0] in log.read_text()
    relay.terminate()
    assert relay.wait(TIMEOUT) == 0
    assert outbox.ids() == ids
    assert "Traceback" not in log.read_text()


def test_relay_without_its_table_is_unhealthy_but_alive(outbox, start, tmp_path):
    health_file, liveness_file = tmp_path / "ready", tmp_path / "alive"
    start("--stall-timeout", "0.5", "--health-file", health_file, "--liveness-file", liveness_file)
    wait_until(lambda: health_file.exists() and liveness_file.exists())
    outbox.table.drop(outbox.engine)
    wait_until(lambda: liveness_file.stat().st_mtime > health_file.stat().st_mtime + 1.5)


@pytest.mark.parametrize("api", ["sync"])
def test_unwritable_health_file(start, log, tmp_path):
    assert start("--health-file", tmp_path / "missing/healthy").wait(TIMEOUT) == 2
    assert "cannot write --health-file" in log.read_text()


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ("--broker=", "pass --broker or set BROKER_URL"),
        ("--health-file ok --liveness-file ok", "Use two files"),
        ("--startup-wait nan", "--startup-wait must be at least 0"),
        ("--poll 0", "--poll must be greater than 0"),
        ("--poll inf", "--poll must be less than --stall-timeout"),
        ("--stall-timeout nan", "--stall-timeout must be greater than 0"),
    ],
)
def test_usage_error(deploy, sqlite_url, arguments, error):
    outbox = deploy(sqlite_url)
    outbox.table.drop(outbox.engine)  # The relay cannot start, even if it accepts the arguments.
    result = outbox.run("relay", "--broker", "unused", *arguments.split())
    assert result.code == 2 and error in result.err


@pytest.mark.parametrize("api", ["sync"])
def test_sender_that_fails_on_import(outbox):
    Path(outbox.package.__file__).with_name("sender.py").write_text("raise KeyError('SMTP_HOST')\n")
    result = outbox.run("relay")
    assert result.code == 2 and "cannot import sender.py: KeyError: 'SMTP_HOST'" in result.err


def test_unreachable_broker_ends_the_startup(deploy, sqlite_url):
    pytest.importorskip("pika")
    package = deploy(sqlite_url).package
    with socket.socket() as not_listening:
        not_listening.bind(("127.0.0.1", 0))
        broker = f"amqp://me:{SECRET}@127.0.0.1:{not_listening.getsockname()[1]}/"
        command = [sys.executable, "-m", package.__name__, "relay", "--url", str(sqlite_url), "--broker", broker]
        variables = warm(environment(Path(package.__file__).parents[1]))
        result = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    assert result.returncode == 3 and "cannot connect" in result.stderr
    assert SECRET not in result.stderr and "Traceback (most" not in result.stderr


def test_relay_waits_for_its_database_at_startup(outbox, start, api, log, tmp_path):
    outbox.add()
    database = Path(outbox.engine.url.database)
    volume = tmp_path / "volume"
    url = f"{'sqlite+aiosqlite' if api == 'async' else 'sqlite'}:///file:{volume / database.name}?uri=true"
    start("--url", url, "--startup-wait", "inf")
    wait_until(lambda: "unable to open database file" in log.read_text())
    assert "waiting for the database" in log.read_text()
    volume.symlink_to(database.parent)
    wait_until(lambda: not outbox.ids())


@pytest.mark.parametrize("api", ["sync"])
def test_relay_does_not_wait_for_a_missing_table(outbox, start, log):
    outbox.table.drop(outbox.engine)
    assert start("--startup-wait", "inf").wait(TIMEOUT) == 3
    assert "Check that the migrations have run" in log.read_text()
