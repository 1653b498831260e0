"""A webhook's route, its workers and an operator, whose steps and faults a seed chooses.

The invariants, which hold under every fault:

1. An event that got a 2xx status is applied once, or is stored. A drop excuses only the copies that were sent before
   it ended.
2. A failing event is dead only after one of its requests has had `max_failures` attempts of its own.
3. When `replay ID` has applied an event, no request remains that holds only this event, awaited a retry when the
   command began, and was left alone by the workers.
4. When `drop` has ended an event that was not applied, no request remains that awaited its retry when the command
   began, even if a worker took it meanwhile. The event would come back.

The workers run the real loop and channel. Their background thread would not pause, so they do its work between steps.
"""

import json
import threading
from collections import Counter
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import cache, partial
from importlib import import_module
from random import Random

import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from tests.product.interleavings.explorer.actors import COMMIT, Action, Crash, State
from tests.product.interleavings.explorer.run import Race, Violation, run_schedule
from tests.product.interleavings.explorer.schedules import Step
from tests.product.interleavings.tables import EFFECTS, empty_tables

ACTORS = 4
MAX_FAILURES = 3
HEALTHY, FLAKY, POISON, PERMANENT = ("a", "b"), "flaky", "poison", "permanent"
BROKEN = "broken"  # It fails until the operator fixes the handler, just before a replay.
EVENTS = (*HEALTHY, FLAKY, POISON, PERMANENT, BROKEN)
OLD = "old"  # Its marker has expired since a resend arrived, which still waits.
KILL, LOST_REPLY, OUTAGE, EXPIRY = FAULTS = ("kill", "lost reply", "outage", "lease expiry")
_IDLE = ("retrying", "died")  # the reasons of a request that awaits a retry
_STEPS_OF_A_WORKER = 8
_LONGEST_DELAY = timedelta(days=1)


def search(database, package, seeds, faults=FAULTS):
    """Run a schedule for each seed. Return how often each thing happened, or raise Violation."""
    happened = Counter()
    for seed in seeds:
        site = QueuedSite(database, package, seed, faults)
        try:
            happened["turns"] += len(run_schedule(database, site.scenario, site.steps()))
        except Violation as violation:
            violation.add_note(f"seed {seed}")
            raise
        finally:
            site.close()
        happened += site.happened
    return happened


class QueuedSite:
    """The state of one schedule. Only one actor runs at a time, so they share `random`."""

    def __init__(self, database, package, seed, faults):
        self.happened = Counter()
        self._database = database
        self._package = package
        self._random = Random(seed)
        # Few kinds of fault at once let a schedule get further.
        self._faults = [fault for fault in faults if self._random.random() < 0.7]
        self._letters = package.models.DeadLetter.__table__
        self._identities = self._module("_core.dead_letters.request_identities")
        self._has_items = self._module("decoding").DECODER.format.has_items
        self._acknowledged = set()
        self._dropped = set()
        self._dropping = set()  # the events that the running command may drop
        self._drops = Counter()
        self._most_attempts = Counter()  # of any one request, by event
        self._taken = set()  # the tokens of the requests that were leased since the last command began
        self._events_by_id = {}
        self._handled_in = {}  # the thread of each event's last successful handler
        self._is_fixed = False
        self._killed = set()
        self._has_failed_once = False
        self._is_down = False
        self._time = datetime.now(UTC)
        empty_tables(database, package)
        self._module("dead_letters").REQUESTS._clock = self
        self._module("handlers.credit").handle = self._handle
        for seat in database.seats:
            sa.event.listen(seat.engine, "before_cursor_execute", self._disconnect_if_down)

    def close(self):
        for seat in self._database.seats:
            sa.event.remove(seat.engine, "before_cursor_execute", self._disconnect_if_down)

    def now(self, _connection):
        """Replace the queue's clock."""
        self._time += timedelta(microseconds=1)
        return self._time

    def scenario(self, _database):
        self._leave_old_resend()
        if self._random.random() < 0.7:
            self._leave_failing_copies()
        for _ in range(3):
            self._post(self._database.engine, self._choose_events())
        works = {"route": self._route, "worker 1": self._worker, "worker 2": self._worker, "operator": self._operator}
        return Race(works, self._finish)

    def steps(self):
        """Yield each next step, and check the invariant after each commit."""
        random, actor = self._random, None
        while paused := [seat.actor for seat in self._database.seats if seat.actor.state is State.PAUSED]:
            if actor not in paused or random.random() < 0.25:
                actor = random.choice(paused)
            is_commit = actor.label == COMMIT
            action = Action.CONTINUE
            # A command has many steps, and only one that finishes can be checked for what it has ended.
            if self._strikes(KILL, 0.008 if actor.name == "operator" else 0.025):
                action = Action.CRASH
            elif is_commit and self._strikes(LOST_REPLY, 0.08):
                action = Action.LOSE_REPLY
            if action is not Action.CONTINUE:
                self._killed.add(actor)
            if self._strikes(EXPIRY, 0.03):
                self._time += random.choice([timedelta(seconds=11), _LONGEST_DELAY])
            if self._is_down:
                self._is_down = random.random() < 0.7
            elif self._database.name != "sqlite":
                # The route has few steps, so an outage would otherwise hardly ever meet it.
                self._is_down = self._strikes(OUTAGE, 0.2 if actor.name == "route" else 0.02)
            yield Step(actor.name, action)
            if is_commit:
                self._check_rows()

    def _leave_old_resend(self):
        engine, marker = self._database.engine, self._package.models.Marker
        self._post(engine, [OLD])
        self._run_loop(engine, iter(range(1)))
        self._time += _LONGEST_DELAY  # so that a purge can come first
        self._post(engine, [OLD])
        self._time -= _LONGEST_DELAY
        marked_at, resent_at = (datetime.now(UTC) - timedelta(days=days) for days in (61, 2))
        with engine.begin() as connection:
            connection.execute(sa.update(marker).values(received_at=marked_at, processed_at=marked_at))
            connection.execute(self._letters.update().values(first_at=resent_at))

    def _leave_failing_copies(self):
        """Give the commands something to end from the first step on."""
        requests = [[event] for event in (POISON, BROKEN) for _ in range(self._random.randint(1, MAX_FAILURES))]
        if self._has_items and self._random.random() < 0.5:
            requests = [[POISON, BROKEN]]  # Ending one must leave the request for the other.
        for events in requests:
            self._post(self._database.engine, events)
        self._run_loop(self._database.engine, iter(requests))

    def _strikes(self, fault, chance):
        strikes = fault in self._faults and self._random.random() < chance
        self.happened[fault] += strikes
        return strikes

    def _disconnect_if_down(self, connection, *_):
        if self._is_down:
            with suppress(Exception):  # PyMySQL's connection can be closed only once
                connection.connection.dbapi_connection.close()

    def _restarting(self, actor, work):
        """Call `work`. Return False if the process was killed, and start the next one."""
        try:
            work()
        except Crash:
            if actor not in self._killed:
                raise  # the schedule has failed
            self._killed.remove(actor)
            actor.has_crashed = False
            actor.engine.dispose()
            return False
        return True

    def _handle(self, session, event):
        session.execute(EFFECTS.insert().values(payment=event["id"]))
        if event["id"] == PERMANENT:
            raise self._package.runtime.PermanentFailure
        is_failing = {POISON: True, FLAKY: not self._has_failed_once, BROKEN: not self._is_fixed}
        if is_failing.get(event["id"]):
            self._has_failed_once |= event["id"] == FLAKY
            raise RuntimeError("the handler failed")
        self._handled_in[event["id"]] = threading.current_thread()

    def _route(self, actor):
        """Receive requests, some of which repeat an event. Like GitHub, the provider ignores a failure."""
        for _ in range(3):
            self._restarting(actor, partial(self._post, actor.engine, self._choose_events()))

    def _choose_events(self):
        stored = sorted({self._event_of(row) for row in self._event_rows()})
        if stored and self._random.random() < 0.3:
            self.happened["copy of a failed event"] += 1
            return [self._random.choice(stored)]
        return self._random.sample(EVENTS, self._random.randint(1, 2) if self._has_items else 1)

    def _post(self, engine, ids):
        events = [{"id": id} for id in ids]
        body = json.dumps(events if self._has_items else events[0]).encode()
        request = self._module("_core.webhooks.requests").Request.of("credit", "POST", (), body)
        drops = {id: self._drops[id] for id in ids if id not in self._dropping}
        status = self._module("transport")._new_endpoint(sessionmaker(engine)).receive(request).status
        assert status in (204, 503)
        if status == 204:
            self.happened["resend"] += not self._acknowledged.isdisjoint(set(ids) - {OLD})
            self._acknowledged.update(ids)
            self._dropped -= {id for id, count in drops.items() if count == self._drops[id]}

    def _worker(self, actor):
        steps = iter(range(_STEPS_OF_A_WORKER))
        while not self._restarting(actor, partial(self._run_loop, actor.engine, steps)):
            pass

    def _run_loop(self, engine, steps):
        """Run a worker's process, which stops gracefully after the last step."""
        site, random, sessions = self, self._random, sessionmaker(engine)
        worker, dispatcher = self._module("worker"), self._module("deliveries").DISPATCHER
        history = self._module("_core.worker.history").History(dispatcher.settings.counter_headers)
        stop = threading.Event()

        class Channel(self._module("_core.worker.channel_sync").Channel):
            def open(self):
                pass

            def receive(self, limit, timeout, **options):
                messages = super().receive(random.randint(1, 3), 0, **options)
                for message in messages:
                    site._record_lease(message)
                return messages

        class Loop(self._module("_core.worker.loop_sync").Loop):
            def _step(self):
                if next(steps, None) is None:
                    stop.set()
                    return
                if self.channel.backlog and random.random() < 0.3:
                    self.channel._renewed_at = 0
                    self.channel._renew()
                if self.channel.backlog and random.random() < 0.25:  # as behind a slow handler
                    self.channel.release(list(self.channel.backlog))
                if not self.channel.backlog and random.random() < 0.4:
                    site._wait_for_retries()
                super()._step()

            def _pause(self, seconds):
                pass

        def new_channel():
            subscription = self._module("_core.worker.protocol").Subscription
            receiver = worker._new_receiver(subscription(worker.WORKER, "credit", "requests", "", False, None))
            receiver.sessions = sessions
            receiver.renew_seconds = 1  # only when the seed says so, or nearly
            return Channel(receiver, history)

        isolation = self._module("_core.worker.isolation").Isolation(1)
        handle, has_ended = (partial(call, sessions) for call in (dispatcher.handle_all, dispatcher.has_recorded_end))
        Loop(new_channel, handle, isolation, stop, 60, has_ended).run()

    def _record_lease(self, message):
        place = message.raw.current
        self._taken.add(self._identities.token_of(place.identity))
        self._most_attempts |= Counter(dict.fromkeys(self._events_in(message.delivery.body), place.attempts))

    def _wait_for_retries(self):
        """Let time pass, unless that would end a lease."""
        if all(row.reason != "at work" for row in self._requests()):
            self._time += _LONGEST_DELAY

    def _operator(self, actor):
        for _ in range(4):
            for _ in range(self._random.choice([0, 0, 4, 12])):
                self._restarting(actor, partial(actor.pause, "wait"))
            self._restarting(actor, partial(self._operate, actor.engine))

    def _operate(self, engine):
        """Run a command on an event's row, on all of them, or on a request's row, which it must not touch."""
        random = self._random
        rows = self._read(self._letters) if random.random() < 0.15 else self._event_rows()
        row = random.choice(rows) if rows and random.random() < 0.7 else None
        action = random.choice(["replay", "drop", "drop"] if row else ["replay", "drop", "purge"])
        self._is_fixed |= action == "replay" and random.random() < 0.7
        if action == "purge":
            self._command(engine, ["purge"])
        elif row is None:
            selection = ["--all"] if action == "replay" else ["--consumer", "credit", "--yes"]
            self._end_events(engine, action, selection, EVENTS)
        else:
            named = [] if self._identities.is_request(row.identity) else [self._event_of(row)]
            self._end_events(engine, action, [str(row.id)], named)

    def _end_events(self, engine, action, selection, named):
        """Run `drop` or `replay`, which may end the named events, and check the requests that remain."""
        idle = {self._identities.token_of(row.identity) for row in self._requests() if row.reason in _IDLE}
        self._check_rows()  # which records the event of each id
        self._taken.clear()
        self._dropping = set(named) if action == "drop" else set()
        self._drops.update(self._dropping)
        dropped = self._dropping  # Without a result, it is unknown whether the commit succeeded.
        try:
            result = self._command(engine, ["dead-letters", action, *selection])
            if result is None:
                return
            if action == "drop":
                ended = dropped = {self._events_by_id.get(id) for id in result.data["dropped"]}.intersection(named)
            elif result.ok and selection != ["--all"]:  # only then does the result say which event it ended
                ended = {event for event in named if self._handled_in.get(event) is threading.current_thread()}
            else:
                ended = set()
        except self._module("_core.support.command_results").CommandError:
            self.happened[f"rejected {action}"] += 1
            dropped = ended = set()
        finally:
            self._dropped |= dropped
            self._dropping = set()
        self._check_requests_have_ended(action, ended, idle)

    def _command(self, engine, arguments):
        """Return the command's result, or None if the operator reads of a conflict or an outage."""
        command_line = self._module("__main__").COMMAND_LINE
        options = _parser_of(command_line).parse_args(arguments)
        try:
            return command_line.commands[options.command].run(sessionmaker(engine), options)
        except sa.exc.DBAPIError as error:
            assert self._package.runtime.INBOX.classifier.classify(error).name == "TRANSIENT", error
            return None

    def _check_requests_have_ended(self, action, ended, idle):
        self.happened[f"ended by {action}"] += len(ended)
        unapplied = ended - {row.payment for row in self._read(EFFECTS)}
        for row in self._requests():
            token, events = self._identities.token_of(row.identity), self._events_in(row.body)
            if token not in idle:
                continue
            if action == "drop":
                assert events.isdisjoint(unapplied), f"a dropped event will come back: {events}"
            elif row.reason in _IDLE and token not in self._taken:
                assert events != ended, f"replay left a request: {events}"

    def _check_rows(self):
        # One statement reads one state, even while a commit that had to wait is finishing.
        letters = self._letters.c
        effects = sa.select(EFFECTS.c.payment, *[sa.null()] * 4)
        rows = sa.select(letters.message_key, letters.state, letters.identity, letters.body, letters.id)
        applied, kept, dead = Counter(), set(), set()
        for row in self._execute(rows.union_all(effects)):
            if row.state is None:
                applied[row.message_key] += 1
            elif self._identities.is_request(row.identity):
                kept |= self._events_in(row.body)
            elif row.message_key:
                self._events_by_id[row.id] = self._event_of(row)
                if row.state == "dead":
                    dead.add(self._event_of(row))
        assert max(applied.values(), default=1) == 1, f"applied twice: {applied}"
        lost = self._acknowledged - kept - dead - set(applied) - self._dropped - self._dropping
        assert not lost, f"lost: {lost}"
        early = {event for event in dead - {PERMANENT} if self._most_attempts[event] < MAX_FAILURES}
        assert not early, f"dead before any request had all its attempts: {early}"

    def _finish(self):
        """Let one worker finish without faults, and check the result."""
        for _ in range(4 * MAX_FAILURES):
            if not self._requests():
                break
            self._time += _LONGEST_DELAY
            self._run_loop(self._database.engine, iter(range(_STEPS_OF_A_WORKER)))
        assert not self._requests(), "a request is never finished"
        self._check_rows()

        applied = Counter(row.payment for row in self._read(EFFECTS))
        marked = Counter(row.message_id for row in self._read(self._package.models.Marker.__table__))
        del applied[OLD], marked[OLD]
        assert marked == applied, f"the markers differ from the effects: {marked}, {applied}"
        assert applied.keys().isdisjoint([POISON, PERMANENT]), f"a failed handler was committed: {applied}"
        if not (self.happened[KILL] or self.happened[EXPIRY] or self._database.name == "sqlite"):
            missing = self._acknowledged.intersection(HEALTHY) - set(applied) - self._dropped
            assert not missing, f"an outage counted as a failure of {missing}"
        self.happened["applied"] += len(applied)
        for row in self._read(self._letters):
            if row.message_key:
                self.happened[row.state + (" although applied" if self._event_of(row) in applied else "")] += 1

    def _event_of(self, row):
        return json.loads(row.message_key or "{}").get("message_id")

    def _events_in(self, body):
        events = json.loads(body)
        return {event["id"] for event in (events if self._has_items else [events])}

    def _event_rows(self):
        return [row for row in self._read(self._letters) if not self._identities.is_request(row.identity)]

    def _requests(self):
        return [row for row in self._read(self._letters) if self._identities.is_request(row.identity)]

    def _read(self, table):
        return self._execute(table.select().order_by(*table.primary_key))

    def _execute(self, query):
        with self._database.engine.connect() as connection:
            return connection.execute(query).all()

    def _module(self, name):
        return import_module(f"{self._package.__name__}.{name}")


@cache
def _parser_of(command_line):
    return command_line.parser()
