"""The worker polls between handlers, and waits at startup for a broker that is being replaced."""

import pytest

from tests.runtime.worker.harness import BROKER


def test_a_poll_between_handlers_drops_revoked_messages(worker):
    for name in ("a1", "b1", "a2", "b2", "a3"):
        worker.send(name, group=name[0])
    finished_before_revocation = []

    def receive(receiver, limit, timeout):
        if limit == 0 and not finished_before_revocation and "b1" in worker.attempts:
            finished_before_revocation.extend(worker.settled("acknowledge"))
        return [worker.queue.popleft() for _ in range(len(worker.queue))]

    def owns(receiver, message):
        return message.group == "a" or not finished_before_revocation

    worker.override(poll_seconds=0, receive=receive, owns=owns)
    with worker.running("credit"):
        worker.wait_for("acknowledge", "a3")
    assert finished_before_revocation == ["a1", "b1"]
    assert worker.attempts == ["a1", "b1", "a2", "a3"]


@pytest.mark.parametrize(("seconds", "code", "attempts"), [(600, 0, 3), (0, 3, 1)])
def test_startup_is_repeated_for_a_limited_time(run, worker, monkeypatch, seconds, code, attempts):
    monkeypatch.setattr(worker.module("_core.worker.command_sync"), "_STARTUP_SECONDS", seconds)
    opened = []

    def fail_to_open(receiver):
        opened.append(receiver)
        if len(opened) == 3:
            worker.stop.set()
        raise worker.decisions.Unavailable("no coordinator")

    worker.override(open=fail_to_open)
    assert (run("credit", *BROKER).code, len(opened)) == (code, attempts)
