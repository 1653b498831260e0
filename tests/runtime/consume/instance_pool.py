"""Start consumer processes, send them commands, and receive their events."""

import json
import subprocess
import sys
import time
from queue import Empty, Queue
from threading import Thread
from typing import Any

from tests.support.generated import ROOT, environment
from tests.support.warm_start import warm

TIMEOUT_SECONDS = 30


class Instance:
    """A process that runs `tests.runtime.consume.instance`."""

    def __init__(self) -> None:
        self._process = subprocess.Popen(
            [sys.executable, "-m", "tests.runtime.consume.instance"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            cwd=ROOT,
            env=warm(environment()),
        )
        self._events: Queue[dict[str, Any]] = Queue()
        Thread(target=self._listen, daemon=True).start()
        self._ended: dict[str, Any] | None = None
        self.busy = False
        self.ready = False

    def _listen(self) -> None:
        assert self._process.stdout
        for line in self._process.stdout:
            self._events.put(json.loads(line))
        self._events.put({"event": "gone"})

    def deliver(self, job: dict[str, Any]) -> None:
        if not self.ready:
            self.receive("ready")
            self.ready = True
        self.busy, self._ended = True, None
        self._send(json.dumps(job))

    def resume(self, how: str = "commit") -> None:
        """Resume the paused handler. `how` is "commit" or "raise"."""
        self._send(how)

    def _send(self, line: str) -> None:
        assert self._process.stdin
        self._process.stdin.write(line + "\n")
        self._process.stdin.flush()

    def receive(self, *events: str) -> dict[str, Any]:
        """Wait for one of the events, skipping others. A delivery's final event repeats until the next delivery."""
        until = time.monotonic() + TIMEOUT_SECONDS
        passed: list[dict[str, Any]] = []
        while (left := until - time.monotonic()) > 0 and not (passed and passed[-1]["event"] in ("gone", "ended")):
            try:
                received = self._ended or self._events.get(timeout=left)
            except Empty:
                break
            if received["event"] == "ended":
                self.busy, self._ended = False, received
            if received["event"] in events:
                return received
            passed.append(received)
        raise AssertionError(f"no {' or '.join(events)}; received {passed}")

    def has(self, event: str) -> bool:
        """Return whether the event is waiting to be received."""
        with self._events.mutex:
            return any(received["event"] == event for received in self._events.queue)

    def end(self) -> str:
        """Wait for the delivery, and return its outcome, or its error's name and verdict."""
        ended = self.receive("ended")
        return str(ended.get("outcome") or f"{ended['error']} {ended['verdict']}")

    def kill(self) -> None:
        """Send SIGKILL, so that the process cannot roll back."""
        self._process.kill()
        self._process.wait()
        for pipe in (self._process.stdin, self._process.stdout):
            assert pipe
            pipe.close()

    @property
    def is_alive(self) -> bool:
        return self._process.poll() is None


class InstancePool:
    """Instances that tests reuse, because starting one takes longer than most races."""

    def __init__(self) -> None:
        self._members: list[Instance] = []

    def take(self, count: int) -> list[Instance]:
        """Return idle instances, replacing any that a test killed or left busy."""
        for member in self._members:
            if member.busy and member.is_alive:
                member.kill()
        self._members = [member for member in self._members if member.is_alive]
        while len(self._members) < count:
            self._members.append(Instance())
        return self._members[:count]

    def kill_all(self) -> None:
        for member in self._members:
            if member.is_alive:
                member.kill()
