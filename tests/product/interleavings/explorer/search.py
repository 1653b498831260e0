"""Enumerate the schedules of a scenario.

A preemption is a switch away from an actor that could have continued. A fault is a crash, or a commit whose reply is
lost. Each run of a schedule reveals the schedules that differ from it in one turn. Those that only swap steps without a
conflict are skipped, which is known as partial-order reduction.
"""

from math import inf
from random import Random
from typing import NamedTuple

from tests.product.interleavings.explorer.access import Mode, have_conflict, strongest_mode
from tests.product.interleavings.explorer.actors import COMMIT, Action
from tests.product.interleavings.explorer.run import run_schedule
from tests.product.interleavings.explorer.schedules import Step, parse_table


class Bound(NamedTuple):
    """The most preemptions and faults in a schedule. A fault interrupts an actor, so it also counts as a preemption."""

    preemptions: int = 2
    faults: int = 1


DEFAULT_BOUND = Bound()
WITHOUT_FAULTS = Bound(faults=0)


class _Beginning(NamedTuple):
    """The first steps of a schedule. Beginnings with the same `identity` differ only in steps without a conflict."""

    steps: tuple[Step, ...]
    identity: object
    preemptions: int


def explore(database, scenario, bound=DEFAULT_BOUND, limit=None, seed=0):
    """Run the schedules within `bound`, or a seeded sample of `limit`. Return their number, or raise Violation."""
    random = Random(seed)
    pending = [_Beginning((), None, 0)]
    queued, visited = _FewestPreemptions(), _FewestPreemptions()
    count = 0
    while pending and count != limit:
        # The whole search takes the simplest schedules first, so that it reports a short failure.
        beginning = pending.pop(random.randrange(len(pending)) if limit else 0)
        if not visited.add(beginning):
            continue
        turns = run_schedule(database, scenario, beginning.steps)
        count += 1
        past = _Past()
        for index, turn in enumerate(turns):
            for step in _alternatives(past, turn, turns[index + 1 :], bound):
                if queued.add(variant := past.followed_by(step, turn)):
                    pending.append(variant)
            visited.add(past.followed_by(turn.step, turn))
            past.append(turn)
    return count


def replay(database, scenario, table):
    """Run a schedule that a failure has printed."""
    steps = parse_table(table)
    turns = run_schedule(database, scenario, steps)
    assert [turn.step for turn in turns[: len(steps)]] == steps, "the schedule is no longer possible"


class _FewestPreemptions(dict):
    def add(self, beginning):
        """Return whether the beginning is new, or leaves more preemptions for later turns than its equivalents."""
        is_better = beginning.preemptions < self.get(beginning.identity, inf)
        if is_better:
            self[beginning.identity] = beginning.preemptions
        return is_better


class _Past:
    """The turns of a run up to some point."""

    def __init__(self):
        self.turns = []
        self.faults = 0
        self._preemptions = 0
        # For each actor, the footprint of each step, and a hash of those steps and of what they depended on.
        self._footprints = {}
        self._histories = {}

    def append(self, turn):
        name = turn.step.actor
        self._preemptions = self.preemptions_after(turn.step, turn)
        self.faults += turn.step.is_fault
        conflicts = frozenset(
            (other, index)
            for other, footprints in self._footprints.items()
            for index, footprint in enumerate(footprints)
            if other != name and have_conflict(footprint, turn.footprint)
        )
        self._histories[name] = hash((self._histories.get(name), turn.step, turn.label, conflicts))
        self._footprints.setdefault(name, []).append(turn.footprint)
        self.turns.append(turn)

    def followed_by(self, step, turn):
        steps = (*(earlier.step for earlier in self.turns), step)
        return _Beginning(steps, (frozenset(self._histories.values()), step), self.preemptions_after(step, turn))

    def preemptions_after(self, step, turn):
        return self._preemptions + self.is_preempted_by(step, turn) + step.is_fault

    def is_preempted_by(self, step, turn):
        return self.last_actor != step.actor and self.last_actor in turn.paused

    def has_started(self, name):
        return name in self._footprints

    @property
    def last_actor(self):
        return self.turns[-1].step.actor if self.turns else None


def _alternatives(past, turn, later_turns, bound):
    """Yield the other steps that were possible at this turn, and that could lead to another result."""
    for name, pause in turn.paused.items():
        steps = []
        if not past.is_preempted_by(Step(name), turn) or _has_conflict(turn, later_turns):
            steps.append(Step(name))
        if past.faults < bound.faults:
            if _is_new_crash(past, name, turn):
                steps.append(Step(name, Action.CRASH))
            if pause.label == COMMIT and pause.holds >= Mode.WRITE:
                steps.append(Step(name, Action.LOSE_REPLY))
        for step in steps:
            if step != turn.step and past.preemptions_after(step, turn) <= bound.preemptions:
                yield step


def _has_conflict(turn, later_turns):
    """Without a conflict, a preemption before this turn has the same result as one after it."""
    others = (later for later in later_turns if later.step.actor != turn.step.actor)
    return any(have_conflict(turn.footprint, other.footprint) for other in others)


def _is_new_crash(past, name, turn):
    """Return False if a crash at an earlier pause leaves the same behind, and looks the same to the other actors."""
    if past.last_actor == name:
        previous = past.turns[-1]
        return previous.has_acknowledged or strongest_mode(previous.footprint) >= Mode.PUBLISH
    if not past.has_started(name):
        return not past.turns
    return turn.paused[name].holds >= Mode.LOCKING_READ or _has_just_waited(past, name)


def _has_just_waited(past, name):
    return name not in past.turns[-1].paused
