"""Run one schedule, and record which other steps were possible at each turn."""

import time
from collections.abc import Callable, Mapping
from threading import Event
from typing import NamedTuple

from tests.product.interleavings.explorer.access import ANYTHING, PRIVATE, Access, Mode, strongest_mode
from tests.product.interleavings.explorer.actors import Action, Actor, State
from tests.product.interleavings.explorer.schedules import Step, format_table

HANG_SECONDS = 60
# Most statements finish sooner, and then the server need not be asked about locks.
_POLL_SECONDS = 0.004
_POLL_SECONDS_WITHOUT_LOCKS = 0.1


class Race(NamedTuple):
    """What a scenario returns, after it has prepared the database for one schedule."""

    actors: Mapping[str, Callable[[Actor], None]]
    check: Callable[[], None]  # asserts the invariants once all actors have finished


def in_turn(*works):
    """Return the work of one actor that does each of these. A third actor would multiply the schedules."""

    def work(actor):
        for each in works:
            each(actor)

    return work


class Pause(NamedTuple):
    label: str
    holds: Mode  # the strongest in the actor's open transaction


class Turn(NamedTuple):
    step: Step
    paused: Mapping[str, Pause]  # the actors that could have continued
    footprint: frozenset[Access] = ANYTHING
    has_acknowledged: bool = False

    @property
    def label(self):
        return self.paused[self.step.actor].label


class Violation(AssertionError):
    """A schedule broke an invariant, raised an unexpected error, or hung."""

    def __init__(self, error, table):
        super().__init__(f"{type(error).__name__}: {error}\n{table}")
        self.table = table


def run_schedule(database, scenario, steps):
    """Follow `steps`, then let each actor run until it finishes or waits. Return the turns, or raise Violation."""
    race = scenario(database)
    run = _Run(database, race.actors)
    try:
        try:
            run.follow(steps)
        finally:
            run.stop()
        for actor in run.actors:
            if actor.error:
                raise actor.error
        race.check()
    except Exception as error:
        taken = [turn.step for turn in run.turns]
        labels = [turn.label for turn in run.turns]
        raise Violation(error, format_table(race.actors, taken, labels)) from error
    return run.turns


class _Run:
    def __init__(self, database, works):
        self.database = database
        self.turns = []
        self.actors = []
        self._changed = Event()
        for seat in database.seats:
            seat.actor = None
        for (name, work), seat in zip(works.items(), database.seats[: len(works)], strict=True):
            seat.actor = Actor(name, work, seat.engine, self._changed)
            self.actors.append(seat.actor)

    def follow(self, steps):
        for actor in self.actors:
            actor.thread.start()
            self._settle()
        planned = iter(steps)
        while paused := {actor.name: actor for actor in self._with_state(State.PAUSED)}:
            step = next(planned, None)
            # The server chooses a deadlock's victim and the next holder of a lock, so a plan can become impossible.
            if step is None or step.actor not in paused:
                planned = iter(())
                previous = self.turns[-1].step.actor if self.turns else None
                step = Step(previous if previous in paused else next(iter(paused)))
            pauses = {name: Pause(actor.label, strongest_mode(actor.transaction)) for name, actor in paused.items()}
            self.turns.append(Turn(step, pauses))  # a turn that hangs is part of the report
            footprint = self._take_turn(paused[step.actor], step.action)
            self.turns[-1] = Turn(step, pauses, footprint, paused[step.actor].has_acknowledged)

    def stop(self):
        """End the actors that a failure has left unfinished."""
        for actor in self.actors:
            if actor.state is not State.FINISHED:
                actor.resume(Action.CRASH)
        for actor in self.actors:
            if actor.thread.ident:
                actor.thread.join(HANG_SECONDS)

    def _take_turn(self, actor, action):
        """Return the footprint of everything that happened during the turn."""
        waiting = self._waiting()
        actor.footprint = PRIVATE
        actor.has_acknowledged = False
        actor.resume(action)
        self._settle()
        self._retry_busy_actors()
        if not waiting <= self._waiting():
            return ANYTHING
        return actor.footprint | {Access(Mode.WRITE)} if actor in self._waiting() else actor.footprint

    def _waiting(self):
        return {*self._with_state(State.RUNNING), *self._with_state(State.BUSY)}

    def _with_state(self, state):
        return [actor for actor in self.actors if actor.thread.ident and actor.state is state]

    def _settle(self):
        """Wait until nothing can happen before the next turn."""
        deadline = time.monotonic() + HANG_SECONDS
        while running := self._with_state(State.RUNNING):
            may_wait = any(actor.transaction != PRIVATE for actor in self.actors if [actor] != running)
            if self._changed.wait(_POLL_SECONDS if may_wait else _POLL_SECONDS_WITHOUT_LOCKS):
                self._changed.clear()
            elif self._are_blocked(running):
                return
            if time.monotonic() > deadline:
                raise TimeoutError(f"{', '.join(actor.name for actor in running)} hung")

    def _are_blocked(self, running):
        """Return whether these actors all wait for paused ones. In a deadlock, the server is about to end one."""
        stopped = set(self._with_state(State.PAUSED))
        waits = self.database.read_lock_waits()
        for _ in running:
            stopped |= {actor for actor in running if waits[actor] and waits[actor] <= stopped}
        return stopped.issuperset(running)

    def _retry_busy_actors(self):
        """Do what SQLite's busy handler does: try again, and give up if nobody will release the lock."""
        while busy := self._with_state(State.BUSY):
            for actor in busy:
                actor.resume(Action.CONTINUE)
                self._settle()
            if self._with_state(State.BUSY) != busy:
                continue
            if self._with_state(State.PAUSED):
                return
            busy[-1].resume(Action.TIME_OUT)
            self._settle()
