"""The webhook guide's path, from the spec to a running worker, works as printed."""

import signal
import socket
import sys
from contextlib import contextmanager

import pytest

from tests.brokers.transport.ports import unused_ports
from tests.brokers.transport.workers import wait_until
from tests.product.docs.terminal import Terminal
from tests.support.pages import blocks, section


@contextmanager
def running(terminal, command):
    process = terminal.start(command)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def is_listening(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


@pytest.mark.skipif(sys.platform == "win32", reason="the guide's commands need a POSIX shell")
def test_an_event_that_is_posted_twice_waits_for_the_worker_and_is_applied_once(tmp_path):
    pytest.importorskip("uvicorn")
    *setup, serve, post, work = blocks(section("webhooks.md", "Receive an event"))
    terminal = Terminal(tmp_path)
    terminal.environment["PYTHONUNBUFFERED"] = "1"
    for block in setup:
        terminal.follow(block)
    install, server = serve.text.splitlines()
    terminal.run(install)
    (port,) = unused_ports(1)
    with running(terminal, f"env {server} --port {port} > server.log 2>&1"):
        wait_until(lambda: is_listening(port), "the server")
        terminal.run(post.text.replace(":8000", f":{port}"))
    assert terminal.output == "204\n204\n"
    assert "pushed to" not in (tmp_path / "server.log").read_text()

    export, command = work.text.splitlines()
    terminal.run(export)
    log = tmp_path / "worker.log"
    log.touch()
    with running(terminal, f"{command} > worker.log 2>&1") as worker:
        wait_until(lambda: "duplicate" in log.read_text(), "the second request")
        worker.send_signal(signal.SIGINT)
        assert worker.wait(timeout=60) == 0
    assert log.read_text().count("pushed to main") == 1
    terminal.run("python -m repos_inbox dead-letters check")


@pytest.mark.skipif(sys.platform == "win32", reason="the guide's commands need a POSIX shell")
def test_the_guides_test_goes_from_a_signed_request_to_its_effect(tmp_path):
    *setup, _serve, _post, _work = blocks(section("webhooks.md", "Receive an event"))
    terminal = Terminal(tmp_path)
    for block in [*setup, *blocks(section("webhooks.md", "Test an event"))]:
        terminal.follow(block)
    assert "1 passed" in terminal.output
