"""Perform a program's actions on real sessions, and on their model."""

from contextlib import suppress
from functools import partial

import sqlalchemy as sa

from tests.product.scopes.application import SCOPE
from tests.product.scopes.model import ModeledSession
from tests.product.scopes.programs import Scopes, has_action
from tests.product.scopes.scheduler import entered, wait
from tests.support.generated import is_standalone

READ = sa.text("SELECT count(*) FROM effects WHERE run = :run")
WRITE = sa.text("INSERT INTO effects VALUES (:run, :name)")
SESSION_USES = ("read", "write", "commit", "rollback", "close")


class ScriptedError(Exception):
    """The failure that a program asked for."""


class Interpreter:
    """Performs the program of one actor. A request has no `package`."""

    def __init__(self, run, package=None):
        self._run = run
        self._package = package
        self._scoped = run.application.scoped
        self._expected = run.expected

    def perform(self, program, session, *, in_another_thread=False):
        for action in program:
            self._run.scheduler.step()
            if action.name in SESSION_USES and not in_another_thread:
                session.join_service()
            match action.name:
                case "read":
                    wait(session.real.execute(READ, {"run": self._run.id}))
                case "write":
                    name = next(self._run.write_names)
                    wait(session.real.execute(WRITE, {"run": self._run.id, "name": name}))
                    session.pending.append(name)
                case "commit":
                    wait(session.real.commit())
                    session.commit()
                case "rollback" | "close":
                    wait(getattr(session.real, action.name)())
                    session.pending.clear()
                case "remove":
                    wait(session.real.remove())
                    session.pending.clear()
                    if session.later_sessions_commit_to is None or session.is_in_new_scope:
                        session.commits_to = self._expected.writes
                case "fail":
                    raise ScriptedError
                case "nested":
                    # A new scope joins a service only in the service's own thread or task.
                    joins = None if in_another_thread else session.later_sessions_commit_to
                    self.perform_in_new_scope(*action.bodies, joins=joins)
                case "child":
                    self._start_thread(*action.bodies, session, inherit_context=True)
                case "helper":
                    self._start_thread(*action.bodies, session, inherit_context=session.needs_context)
                case "service":
                    self._service(*action.bodies, session)
                case "caught service":
                    with suppress(ScriptedError):
                        self._service(*action.bodies, session)
                case "overlap":
                    if errors := self._overlap(action.bodies, session):
                        raise errors[0]
                case "caught overlap":  # like gather(return_exceptions=True), which also hides the inbox's errors
                    self._overlap(action.bodies, session)

    def perform_in_new_scope(self, program, joins=None):
        session = ModeledSession(
            self._scoped, self._expected.writes, later_sessions_commit_to=joins, is_in_new_scope=True
        )
        with self._run.application.new_scope():
            self.perform(program, session)

    def _start_thread(self, program, session, *, inherit_context):
        """Perform the program in another thread or task that has the same scope value, and wait for it."""
        scope = SCOPE.get()

        def in_the_same_scope():
            SCOPE.set(scope)
            if not inherit_context and has_action(program, "remove"):
                # A documented limit: from code that never had the session, remove() is another message's cleanup.
                self._scoped()
            self.perform(program, session, in_another_thread=True)

        def in_its_own_scope():
            try:
                self.perform(program, ModeledSession(self._scoped, self._expected.writes))
            finally:
                wait(self._scoped.remove())

        function = in_its_own_scope if self._run.scenario.scopes is Scopes.THREAD_OR_TASK else in_the_same_scope
        if errors := self._run.scheduler.run([function], inherit_context=inherit_context):
            raise errors[0]

    def _overlap(self, programs, outer):
        """Run concurrent services on one session. Return their exceptions, with the scripted ones last."""
        real = self._scoped() if outer.real is self._scoped else outer.real
        services = [partial(self._direct_service, program, real, outer) for program in programs]
        errors = self._run.scheduler.run(services, inherit_context=True)
        return sorted(errors, key=lambda error: isinstance(error, ScriptedError))

    def _service(self, program, outer):
        if outer.real is self._scoped or outer.is_unscoped:
            self._scoped_service(program, outer)
        else:
            self._direct_service(program, outer.real, outer)

    def _direct_service(self, program, real_outer, outer):
        with entered(self._package.service_session(real_outer, self._run.application.new_session)) as real:
            session = ModeledSession(real, commits_to=outer.pending)
            self.perform(program, session)
            self._run.scheduler.step()
        session.commit()

    def _scoped_service(self, program, outer):
        session = ModeledSession(self._scoped, commits_to=outer.pending, later_sessions_commit_to=outer.pending)
        if is_standalone(self._package):
            session.needs_context = outer.needs_context or outer.is_unscoped
        arguments = (outer.real, self._scoped) if outer.is_unscoped else (self._scoped,)
        with entered(self._package.service_session(*arguments)):
            self.perform(program, session)
            self._run.scheduler.step()
        session.commit()
