"""A webhook's route, its workers and an operator, whose steps and faults a seed chooses.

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
EVENTS = (*HEALTHY, FLAKY, POISON, PERMANENT)
OLD = "old"  # Its marker has expired since a resend arrived, which still waits.
KILL, LOST_REPLY, OUTAGE, EXPIRY = FAULTS = ("kill", "lost reply", "outage", "lease expiry")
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
        self._identities = self._module("_core.letters.request_identities")
        self._has_items = self._module("decoding").DECODER.format.has_items
        self._acknowledged = set()
        self._dropped = set()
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
            if self._strikes(KILL, 0.025):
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
                self._check_nothing_is_lost()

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
        if event["id"] == POISON or (event["id"] == FLAKY and not self._has_failed_once):
            self._has_failed_once |= event["id"] == FLAKY
            raise RuntimeError("the handler failed")

    def _route(self, actor):
        """Receive requests, some of which repeat an event. Like GitHub, the provider ignores a failure."""
        for _ in range(3):
            self._restarting(actor, partial(self._post, actor.engine, self._choose_events()))

    def _choose_events(self):
        return self._random.sample(EVENTS, self._random.randint(1, 2) if self._has_items else 1)

    def _post(self, engine, ids):
        events = [{"id": id} for id in ids]
        body = json.dumps(events if self._has_items else events[0]).encode()
        request = self._module("_core.webhook.requests").Request.of("credit", "POST", (), body)
        status = self._module("transport")._new_endpoint(sessionmaker(engine)).receive(request).status
        assert status in (204, 503)
        if status == 204:
            self.happened["resend"] += not self._acknowledged.isdisjoint(set(ids) - {OLD})
            self._acknowledged.update(ids)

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

        class Channel(self._module("_core.sync.worker.channel").Channel):
            def open(self):
                pass

            def receive(self, limit, timeout, **options):
                return super().receive(random.randint(1, 3), 0, **options)

        class Loop(self._module("_core.sync.worker.loop").Loop):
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

    def _wait_for_retries(self):
        """Let time pass, unless that would end a lease."""
        if all(row.reason != "at work" for row in self._requests()):
            self._time += _LONGEST_DELAY

    def _operator(self, actor):
        """Run commands on whichever rows exist, including those of requests."""
        for _ in range(3):
            for _ in range(self._random.randrange(12)):
                self._restarting(actor, partial(actor.pause, "wait"))
            rows = self._read(self._letters)
            row = self._random.choice(rows) if rows else None
            choices = [["dead-letters", "replay", "--all"], ["purge"]]
            if row is not None:
                choices += [["dead-letters", name, str(row.id)] for name in ("replay", "drop")]
            arguments = self._random.choice(choices)
            drops_event = "drop" in arguments and not self._identities.is_request(row.identity)
            dropped = [self._event_of(row)] if drops_event else []
            self.happened[" ".join(arguments[:2])] += 1
            self._restarting(actor, partial(self._command, actor.engine, arguments, dropped))

    def _command(self, engine, arguments, dropped):
        command_line = self._module("__main__").COMMAND_LINE
        options = _parser_of(command_line).parse_args(arguments)
        command = command_line.commands[options.command]
        dropped_before = self._dropped
        self._dropped = dropped_before.union(dropped)
        try:
            command.run(sessionmaker(engine), options)
        except self._module("_core.support.command_results").CommandError:
            self._dropped = dropped_before
        except sa.exc.DBAPIError as error:  # The operator reads of a conflict or an outage.
            assert self._package.runtime.INBOX.classifier.classify(error).name == "TRANSIENT", error

    def _check_nothing_is_lost(self):
        # One statement reads one state, even while a commit that had to wait is finishing.
        letters = self._letters.c
        effects = sa.select(EFFECTS.c.payment, sa.null(), sa.null(), sa.null())
        rows = sa.select(letters.message_key, letters.state, letters.identity, letters.body)
        applied, kept = Counter(), set()
        for row in self._execute(rows.union_all(effects)):
            if row.state is None:
                applied[row.message_key] += 1
            elif self._identities.is_request(row.identity):
                events = json.loads(row.body)
                kept.update(event["id"] for event in (events if self._has_items else [events]))
            elif row.state == "dead" and row.message_key:
                kept.add(self._event_of(row))
        assert max(applied.values(), default=1) == 1, f"applied twice: {applied}"
        lost = self._acknowledged - kept - set(applied) - self._dropped
        assert not lost, f"lost: {lost}"

    def _finish(self):
        """Let one worker finish without faults, and check the result."""
        for _ in range(4 * MAX_FAILURES):
            if not self._requests():
                break
            self._time += _LONGEST_DELAY
            self._run_loop(self._database.engine, iter(range(_STEPS_OF_A_WORKER)))
        assert not self._requests(), "a request is never finished"
        self._check_nothing_is_lost()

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
