"""`lint` names the calls that it could not follow."""

import pytest

from inboxgen.lint.tracer import MAX_CALL_DEPTH
from tests.generator.lint.conftest import HANDLER, SPEC
from tests.generator.lint.routes import check

DISPATCH = "HANDLERS = {}\ndef handle(session, message):\n    HANDLERS[message['type']](session, message)\n"
NOTE = f"""\
note: these calls could not be followed, so their code was not checked:
  {HANDLER}:3:5: `HANDLERS[...]` receives the session
  to check it, use `assert_applied_once`; see `inboxgen explain docs/testing.md#the-route-test`
"""


@pytest.mark.parametrize(
    ("form", "out"),
    [("text", "no problems in 1 handler, but 1 call could not be followed\n"), ("json", "[]\n"), ("github", "")],
)
def test_the_note_goes_to_stderr_and_keeps_the_exit_code(project, form, out):
    project.write(HANDLER, DISPATCH)
    assert project.run("lint", "orders.yaml", "--format", form) == (0, out, NOTE)


def test_the_note_accompanies_diagnostics(project):
    project.write(HANDLER, DISPATCH + "    session.commit()")
    status, _, err = project.run("lint", "orders.yaml")
    assert (status, err) == (1, NOTE)


def test_calls_that_receive_the_session_or_follow_a_claim(project):
    code = """
        from functools import partial
        from orders_inbox import deduplicate_credit, service_session

        class Route:
            def __init__(self, billing, handlers):
                self.billing = billing
                self.handlers = handlers

            def receive(self, session, event):
                self.billing.verify(event)
                self.billing.get(session, event)  # unread
                if claim_credit(session, key):
                    self.billing.renew(event)  # unread
                    self.handlers.get(event.type)(event)  # unread
                    getattr(self, event.type)(event)  # unread
                    partial(finish, session)()  # unread
                    super().receive(event)  # unread
                    session.get(Order, 1).mark_paid()  # unread
                    with service_session(session) as inner:
                        self.billing.update(db=inner)  # unread
                session.commit()

        def block(session, service):
            service.verify()
            with deduplicate_credit(session, key) as is_new:
                if is_new:
                    service.renew()  # unread
    """
    check(project, code)


def test_calls_into_libraries_are_not_named(project):
    code = """
        import pydantic, sqlalchemy
        from fastapi import BackgroundTasks

        class Event(pydantic.BaseModel): ...

        def receive(session, event, log, tasks: BackgroundTasks):
            if claim_credit(session, key):
                log.info(event.get("type").lower())
                Event.model_validate(event)
                sqlalchemy.inspect(session)
                session.scalars(sqlalchemy.select(Event).where(Event.id.in_(ids))).one()
                with session.begin_nested():
                    Event.query.filter_by(id=1).first()
                finish(session)
                tasks.add_task(print)
    """
    check(project, code)
    assert project.run("lint", "orders.yaml") == (0, "no problems in 1 handler\n", "")


def test_a_call_beyond_the_depth_limit_is_named(project):
    code = "def handle(session, message): level_1(session)\n"
    for level in range(1, MAX_CALL_DEPTH + 1):
        mark = "# unread" if level == MAX_CALL_DEPTH - 1 else ""
        code += f"def level_{level}(session): level_{level + 1}(session)  {mark}\n"
    project.write(HANDLER, code)
    project.assert_marked_lines_are_reported("orders.yaml")


def test_external_handlers_and_existing_tasks(project):
    project.write("orders.yaml", SPEC + "consumers: {credit: {effect: external, lease: 1m}}\n")
    project.write(HANDLER, "def handle(message, claim):\n    claim.remaining()\n    message.charge()  # unread")
    project.write("shop/tasks.py", "def on_paid(service):\n    service.renew()  # unread")
    project.assert_marked_lines_are_reported(".", "--handler", "on_*")


@pytest.mark.parametrize(("count", "rest"), [(10, []), (25, ["  and 15 more; --all-calls lists all 25"])])
def test_long_list_is_shortened_and_starts_with_calls_that_receive_the_session(project, count, rest):
    calls = "    message.run()\n" * (count - 1) + "    message.run(session)\n"
    project.write(HANDLER, "def handle(session, message):\n" + calls)

    status, out, err = project.run("lint", "orders.yaml")

    assert (status, out) == (0, f"no problems in 1 handler, but {count} calls could not be followed\n")
    assert err.splitlines()[1] == f"  {HANDLER}:{count + 1}:5: `message.run` receives the session"
    assert err.splitlines()[11:-1] == rest
    assert project.run("lint", "orders.yaml", "--all-calls")[2].count("`message.run`") == count
