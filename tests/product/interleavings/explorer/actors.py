"""An actor is a thread that stops before each statement and commit, until the schedule lets it continue."""

import sqlite3
from enum import Enum, auto
from threading import Semaphore, Thread

from tests.product.interleavings.explorer.access import ANYTHING, PRIVATE, classify_end


class Crash(BaseException):
    """The actor's process was killed. Nothing that it does afterwards reaches the database."""


class Action(Enum):
    """What a paused actor does next. The value precedes the step's label in a printed schedule."""

    CONTINUE = ""
    CRASH = "CRASH before "
    LOSE_REPLY = "LOST REPLY to "
    TIME_OUT = "TIMEOUT of "  # ends a wait for SQLite's lock


class State(Enum):
    RUNNING = auto()  # includes a statement that waits for a lock in the server
    PAUSED = auto()
    BUSY = auto()  # SQLite has refused a lock
    FINISHED = auto()


COMMIT = "COMMIT"


class Actor:
    """Calls `work` with itself. The work must use only `engine`, and may add pauses of its own."""

    def __init__(self, name, work, engine, changed):
        self.name = name
        self.engine = engine
        self.state = State.RUNNING
        self.label = ""
        self.error = None
        self.has_crashed = False
        self.footprint = PRIVATE  # of the current turn
        self.has_acknowledged = False  # in the current turn
        self.transaction = PRIVATE  # the footprint of the open transaction
        self._changed = changed
        self._resumed = Semaphore(0)
        self._action = Action.CONTINUE
        self.thread = Thread(target=self._run, args=(work,), daemon=True)

    def pause(self, label, footprint=ANYTHING):
        """Wait for this actor's next turn, which has the given footprint."""
        action = self._wait(label, State.PAUSED)
        self.footprint |= footprint
        return action

    def end_transaction(self, is_commit):
        self.footprint |= classify_end(self.transaction, is_commit)
        self.transaction = PRIVATE

    def resume(self, action):
        self._action = action
        self.has_crashed |= action is Action.CRASH
        self.state = State.RUNNING
        self._resumed.release()

    def send(self, label, footprint, request):
        """Pause, then call `request`, which sends something to the database. Return the action of that turn."""
        action = self.pause(label, footprint)
        self.transaction |= footprint
        while True:
            try:
                request()
                return action
            except sqlite3.OperationalError as error:
                # This replaces SQLite's busy handler, which would sleep and try again.
                if error.sqlite_errorname != "SQLITE_BUSY" or self._wait(label, State.BUSY) is Action.TIME_OUT:
                    raise

    def _wait(self, label, state):
        if not self.has_crashed:
            self.label = label
            self._enter(state)
            self._resumed.acquire()
        if self.has_crashed:
            self.end_transaction(is_commit=False)
            raise Crash
        return self._action

    def _run(self, work):
        try:
            work(self)
        except Crash:
            pass
        except BaseException as error:
            self.error = error
        self._enter(State.FINISHED)

    def _enter(self, state):
        self.state = state
        self._changed.set()
