"""Run a scenario's deliveries and requests, and compare the database with the model."""

import itertools
import uuid
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field
from functools import partial

import sqlalchemy as sa
from sqlalchemy.util import greenlet_spawn

from tests.product.scopes.actions import Interpreter, ScriptedError
from tests.product.scopes.application import Application, package_for
from tests.product.scopes.model import Expected, ModeledSession
from tests.product.scopes.scheduler import Scheduler, entered, wait

STORED_WRITES = sa.text("SELECT name FROM effects WHERE run = :run")
STORED_MARKERS = sa.text("SELECT event_id FROM markers WHERE event_id = ANY(:event_ids)")


@dataclass
class Result:
    violations: set = field(default_factory=set)
    acknowledged: int = 0
    # The errors of the deliveries that failed although their program did not ask for it.
    refusals: list = field(default_factory=list)


def is_refusal(error):
    # Each package has its own AtomicityError, and a delivery can get that of another package in its scope.
    return type(error).__name__ == "AtomicityError" or isinstance(error, sa.exc.SQLAlchemyError)


class Run:
    def __init__(self, scenario, engine):
        self.scenario = scenario
        self.id = uuid.uuid4().hex  # All runs share the tables.
        self.write_names = map(str, itertools.count())
        self.scheduler = Scheduler(scenario.schedule, scenario.is_async)
        self.application = Application(scenario, engine, self.scheduler)
        self.expected = Expected()
        self._pool = engine.pool
        self._event_ids = []
        self._result = Result()

    def check(self, observer):
        """Run the scenario, and read what it has stored through the connection `observer`."""
        checked_out_before = self._pool.checkedout()
        self._run_together([actor for actor in self.scenario.actors if not actor.runs_last])
        self._run_together([actor for actor in self.scenario.actors if actor.runs_last])
        if self._pool.checkedout() > checked_out_before:
            self._result.violations.add("a connection stays checked out")
        self.application.close_sessions()
        writes = observer.scalars(STORED_WRITES, {"run": self.id}).all()
        markers = observer.scalars(STORED_MARKERS, {"event_ids": self._event_ids}).all()
        self._result.violations |= self.expected.violations(writes, markers)
        return self._result

    def _run_together(self, actors):
        if errors := self.scheduler.run([partial(self._act, actor) for actor in actors], inherit_context=False):
            raise errors[0]

    def _act(self, actor):
        for _ in range(actor.delay):
            self.scheduler.step()
        if actor.inbox:
            self._deliver(actor)
            return
        try:
            Interpreter(self).perform_in_new_scope(actor.program)
        except Exception as error:
            self._result.violations.add(f"an unrelated request raised {type(error).__name__}")

    def _deliver(self, actor):
        package = package_for(actor.inbox, self.scenario.is_async)
        key = package.MessageKey(event_id=f"{self.id}/{len(self._event_ids)}")
        self._event_ids.append(key.event_id)
        session = ModeledSession(self.application.scoped, commits_to=self.expected.writes)

        def handle(real_session):
            if actor.has_own_session:
                session.real = real_session
                session.is_unscoped = True
            Interpreter(self, package).perform(actor.program, session)
            self.scheduler.step()

        deliver = self._claim if actor.inbox.mode == "caller" else self._consume
        try:
            is_processed = deliver(actor, package, key, handle)
        except ScriptedError:
            return
        except Exception as error:
            if not is_refusal(error):
                raise
            self._result.refusals.append(f"{type(error).__name__}: {str(error).splitlines()[0]}")
            return
        assert is_processed, "every key is new"
        session.commit()
        self.expected.markers.add(key.event_id)
        self._result.acknowledged += 1

    def _claim(self, actor, package, key, handle):
        application = self.application
        opened = entered(application.new_session()) if actor.has_own_session else nullcontext(application.scoped)
        with application.delivery_scope(), opened as session:
            is_claimed = wait(package.claim_credit(session, key))
            handle(session)
            wait(session.commit())
        return is_claimed

    def _consume(self, actor, package, key, handle):
        sessions = self.application.new_session if actor.has_own_session else self.application.scoped
        inbox_enters_scope = actor.inbox.mode == "app.context" and not actor.has_own_session
        message = {
            "handler": partial(greenlet_spawn, handle) if self.scenario.is_async else handle,
            "context": partial(self._app_context, key) if inbox_enters_scope else nullcontext,
        }
        with nullcontext() if inbox_enters_scope else self.application.delivery_scope():
            handled = wait(package.consume_credit(sessions, key, message))
        return handled.outcome is package.Outcome.PROCESSED

    @contextmanager
    def _app_context(self, key):
        """Enter the delivery's scope and configure its session, as a context that selects a tenant does."""
        scoped = self.application.scoped
        with self.application.delivery_scope():
            scoped.info["configured for"] = key
            self.scheduler.step()
            if scoped.info.get("configured for") != key:
                self._result.violations.add("app.context lost its session")
            yield
