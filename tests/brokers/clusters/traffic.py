"""A producer that keeps sending during a fault."""

import json
import time
from random import Random
from threading import Event, Thread
from typing import NamedTuple
from uuid import UUID

from tests.brokers.transport.workers import wait_until

PATIENCE_SECONDS = 180
_INTERVAL_SECONDS = 0.5


class Message(NamedTuple):
    """A numbered message. One that `fails` does so once in each worker, and an invalid one cannot be decoded."""

    number: int
    fails: bool = False
    is_valid: bool = True

    @property
    def id(self):
        return str(UUID(int=self.number, version=4))

    @property
    def body(self):
        fields = json.dumps({"number": self.number, "fails": self.fails})
        return (fields if self.is_valid else f"invalid {self.number}").encode()


class Traffic:
    """Sends two messages a second, and repeats each until it is confirmed.

    About a quarter are sent twice, a tenth fail, and one in twenty is invalid.

    Attributes:
        messages: The distinct messages that the broker has confirmed.
        times: When it confirmed them.
    """

    def __init__(self, send, seed=0):
        self.messages = []
        self.times = []
        self._send = send
        self._random = Random(seed)
        self._target = 0
        self._is_finishing = False
        self._closed = Event()
        self._thread = Thread(target=self._run, daemon=True)
        self._thread.start()

    def burst(self, count=40):
        """Build a backlog, so that a fault finds prefetched and running messages."""
        self._target = len(self.messages) + count
        wait_until(lambda: len(self.messages) >= self._target, "the broker to confirm a burst", PATIENCE_SECONDS)

    def finish(self):
        """Stop after the next confirmation, so that the broker has exactly `messages`."""
        self._is_finishing = True
        self._thread.join(PATIENCE_SECONDS)
        assert not self._thread.is_alive(), "the cluster confirms no messages"

    def close(self):
        self._closed.set()
        self._thread.join(PATIENCE_SECONDS)

    def _run(self):
        while not self._is_finishing and not self._closed.wait(_INTERVAL_SECONDS):
            first = len(self.messages)
            copies = [copy for number in range(first, max(self._target, first + 1)) for copy in self._copies(number)]
            while not self._is_confirmed(copies):
                if self._closed.wait(_INTERVAL_SECONDS):
                    return
            self.messages = [*self.messages, *dict.fromkeys(copies)]
            self.times.append(time.time())

    def _copies(self, number):
        chance = self._random.random
        message = Message(number, fails=chance() < 0.1, is_valid=chance() >= 0.05)
        return [message] * (2 if chance() < 0.25 else 1)

    def _is_confirmed(self, copies):
        try:
            self._send(copies)
        except Exception:  # each client has its own errors for a node that is down
            return False
        return True
