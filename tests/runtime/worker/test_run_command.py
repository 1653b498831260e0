"""The command `run` reports mistakes at startup, and keeps going after that."""

import logging
import os
import subprocess
import sys
import time
from dataclasses import replace
from runpy import run_path

import pytest
import yaml

from tests.brokers.transport.workers import wait_until
from tests.runtime.worker.harness import BROKER
from tests.support.pages import snippets


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (("debit=orders", *BROKER), "unknown consumer 'debit'. Choose from: "),
        (("credit",), "no broker URL"),
        (("credit", "--concurrency=0", *BROKER), "--concurrency must be greater than 0"),
        (("credit", "--prefetch=-1", *BROKER), "--prefetch must be greater than 0"),
        (("credit", "--stall-timeout=nan", *BROKER), "--stall-timeout must be greater than 0"),
        (("credit", "--startup-wait=-1", *BROKER), "--startup-wait must be at least 0, got -1"),
        (("credit", "--health-file=ok", "--liveness-file=logs/../ok", *BROKER), "Use two files"),
    ],
)
def test_a_mistaken_argument_is_a_usage_error(run, worker, arguments, expected):
    worker.stop.set()
    result = run(*arguments)
    assert result.code == 2
    assert expected in result.err


@pytest.mark.parametrize("consumer", ["credit", "bulk"], ids=["single", "batched"])
@pytest.mark.parametrize(("flags", "processed_lines"), [((), 2), (("--no-delivery-log",), 0)])
@pytest.mark.combine("consumer", "flags")
def test_only_the_lines_for_processed_messages_can_be_turned_off(
    run, package, worker, caplog, consumer, flags, processed_lines
):
    caplog.set_level(logging.INFO, package.__name__)
    caplog.set_level(logging.NOTSET, f"{package.__name__}.processed")  # to have the level restored

    def on_message(name):
        if name == "bad":
            raise ValueError("no such account")

    def acknowledge(receiver, messages):
        acknowledged.extend(messages)
        if len(acknowledged) == 3:
            worker.stop.set()

    acknowledged = []
    worker.on_message = on_message
    worker.override(acknowledge=acknowledge)
    for name in ("bad", "a", "b", "a"):
        worker.send(name)
    assert run(consumer, *flags, *BROKER).code == 0
    assert caplog.text.count("processed: acknowledged") == processed_lines
    assert caplog.text.count("duplicate: acknowledged") == 1
    # An application's filter on this logger would not see the records of a child.
    assert {record.name for record in caplog.records if "acknowledged" in record.message} == {package.__name__}
    assert "ValueError: no such account: will be retried" in caplog.text


def test_an_unwritable_liveness_file_is_reported_before_connecting(run, worker, tmp_path):
    result = run("credit", f"--liveness-file={tmp_path}/missing/alive", *BROKER)
    assert result.code == 2
    assert "cannot write --liveness-file" in result.err
    assert worker.calls == []


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: the probes run a container's commands")
def test_the_documented_kubernetes_probes(run, worker, tmp_path):
    _spec, pod = snippets("workers.md", "yaml")
    (container,) = yaml.safe_load(pod.replace("/tmp", str(tmp_path)))["containers"]
    health_file, liveness_file = tmp_path / "ready", tmp_path / "alive"
    probes = {"startupProbe", "livenessProbe", "readinessProbe"}

    def passing():
        commands = {probe: container[probe]["exec"]["command"] for probe in probes}
        return {probe for probe in probes if subprocess.run(commands[probe], check=False).returncode == 0}

    def set_age(file, seconds):
        os.utime(file, (time.time() - seconds,) * 2)

    def stop_when_ready(_name):
        wait_until(health_file.exists, "the startup")
        worker.stop.set()

    assert passing() == set()
    worker.on_message = stop_when_ready
    worker.send("m")
    assert run(container["command"][-1], *container["args"], *BROKER).code == 0
    assert passing() == probes
    set_age(health_file, 65)
    assert passing() == probes - {"readinessProbe"}
    set_age(liveness_file, 65)
    assert passing() == set()


def test_a_missing_client_names_its_requirement(run):
    result = run("credit", *BROKER, import_serve=lambda: __import__("missing_broker_client"))
    assert result.code == 2
    assert "No module named 'missing_broker_client'. Run: pip install \"boto3" in result.err


@pytest.mark.parametrize(
    ("statement", "error"),
    [
        ("return None", "must return a dict, not NoneType"),
        ("ssl.create_default_context(cafile='/missing/ca.pem')", "failed at line 3: FileNotFoundError"),
    ],
)
def test_faulty_connection_settings_stop_the_startup(run, worker, tmp_path, statement, error):
    path = tmp_path / "connection.py"
    path.write_text(f"import ssl\ndef connection_settings(url):\n    {statement}\n")
    settings = run_path(str(path))["connection_settings"]
    worker.definition = replace(worker.definition, connection_settings=settings)
    worker.override(open=lambda receiver: receiver.subscription.user_settings())
    result = run("credit", *BROKER)
    assert result.code == 3
    assert f"connection_settings() in connection.py {error}" in result.err


@pytest.mark.filterwarnings("ignore::pytest.PytestUnhandledThreadExceptionWarning")
def test_the_worker_restarts_after_a_handler_ends_its_thread(run, worker, tmp_path, caplog):
    health_file = tmp_path / "health"

    def on_message(name):
        if name == "exit":
            worker.send("next")
            wait_until(health_file.exists, "the startup")
            sys.exit()
        worker.stop.set()

    worker.on_message = on_message
    worker.send("exit")
    assert run("credit", "--prefetch=1", "--health-file", str(health_file), *BROKER).code == 0
    assert worker.settled("acknowledge") == ["next"]
    assert worker.settled("open") == ["credit", "credit"]
    assert "by SystemExit; trying again" in caplog.text


@pytest.mark.parametrize(
    ("error", "wait", "code", "attempts"),
    [
        ("client", "0", 3, 1),
        ("client", "inf", 0, 2),
        ("coordinator", "inf", 0, 2),
        ("setting", "inf", 3, 1),
        ("check", "inf", 3, 1),
    ],
)
def test_startup_waits_only_for_a_possible_outage(run, worker, monkeypatch, error, wait, code, attempts):
    monkeypatch.setattr(worker.module("_core.worker.command_sync"), "_STARTUP_SECONDS", 0)
    errors = {
        "client": RuntimeError("the server is loading"),
        "coordinator": worker.decisions.Unavailable("no coordinator"),
        "setting": ValueError("invalid port"),
        "check": worker.decisions.Unusable("no such queue"),
    }
    opened = []

    def fail_to_open(receiver):
        opened.append(receiver)
        if len(opened) == 2:
            worker.stop.set()
        raise errors[error]

    worker.override(open=fail_to_open)
    assert (run("credit", "--startup-wait", wait, *BROKER).code, len(opened)) == (code, attempts)


def test_a_slow_connection_attempt_is_alive_until_the_stall_timeout(run, worker, tmp_path):
    liveness_file = tmp_path / "alive"
    seen = []

    def hang(_receiver):
        worker.stop.set()
        liveness_file.unlink()
        wait_until(liveness_file.exists, "a fresh liveness file")
        seen.append("alive")
        wait_until(lambda: time.time() - liveness_file.stat().st_mtime > 1, "a stale liveness file")
        seen.append("hung")

    worker.override(open=hang)
    run("credit", "--startup-wait=inf", "--stall-timeout=3", f"--liveness-file={liveness_file}", *BROKER)
    assert seen == ["alive", "hung"]
