"""Which delivery or service a scoped session answers for. `tests/product/scopes` searches for further cases."""

import gc
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext
from contextvars import Context, ContextVar, copy_context

import pytest
from sqlalchemy import event
from sqlalchemy.orm import scoped_session, sessionmaker

from tests.runtime.caller.application import Rejected
from tests.runtime.caller.conftest import on
from tests.runtime.caller.modes import Caller, Managed
from tests.runtime.caller.scoped_sessions import scoped_like
from tests.runtime.caller.shared_scope import Overlap, deliver_with, for_another_message, no_request
from tests.support.generated import package_sources

SCOPE = ContextVar("scope", default=None)
ADD_THE_EXTRA = r"needs `extras: \[service_session, scoped_session, simulate_commits\]` in the spec. Write that line"
UNSCOPED = "runtime: none\nextras: [service_session, simulate_commits]\n"
MODES = {"managed": Managed, "caller": Caller, "standalone": lambda app: Managed(app, "runtime: none\n")}
with_threads = pytest.mark.parametrize("app", ["psycopg"], indirect=True)
each_runtime = pytest.mark.parametrize("runtime", ["copy", "none"])


@pytest.fixture
def scoped(app):
    with app.session() as unused:
        yield scoped_session(sessionmaker(unused.bind), SCOPE.get)
        assert unused.bind.pool.checkedout() == 0


@contextmanager
def request(scoped, scope):
    """Like a Flask context, whose scope is an address that a later context can get."""
    token = SCOPE.set(scope)
    try:
        yield
    finally:
        scoped.remove()
        SCOPE.reset(token)


def in_thread(function, context=Context):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(context().run, function).result()


@with_threads
@each_runtime
@pytest.mark.parametrize("has_service", [False, True])
def test_a_request_that_reuses_an_ended_scope_is_independent(app, scoped, runtime, has_service):
    mode = Managed(app, f"runtime: {runtime}\n")

    def unrelated_requests():
        with request(scoped, "reused"):
            app.insert(scoped, "discarded")
        with request(scoped, "reused"):
            app.insert(scoped, "unrelated")
            scoped.commit()

    def handle(_):
        with mode.service_session(scoped(), scoped) if has_service else nullcontext():
            with request(scoped, "reused"):
                scoped()
            in_thread(unrelated_requests)
        raise Rejected

    with request(scoped, "delivery"), pytest.raises(Rejected):
        deliver_with(mode.package, scoped)(app, handle)
    assert app.committed() == {"unrelated"}


@with_threads
@each_runtime
def test_an_earlier_overlap_does_not_affect_a_thread(app, scoped, runtime):
    deliver = deliver_with(Managed(app, f"runtime: {runtime}\n").package, scoped)

    def overlap(_):
        in_thread(lambda: deliver(for_another_message(app), lambda _: None))

    deliver(for_another_message(app), overlap)
    deliver(app, lambda _: in_thread(lambda: app.insert(scoped, "effect")))
    assert app.committed() == {"credit", "effect"}


@with_threads
def test_a_standalone_delivery_rejects_a_thread_in_a_shared_scope(app, scoped):
    package, overlap = Managed(app, "runtime: none\n").package, Overlap(app)
    deliver = deliver_with(package, scoped)

    def handle_first(_):
        overlap.reach("first began")
        overlap.wait_for("second ended")

    def second():
        overlap.wait_for("first began")
        with pytest.raises(package.AtomicityError, match="copy_context"):
            deliver(app, lambda _: in_thread(lambda: app.insert(scoped, "effect")))
        overlap.reach("second ended")

    overlap.run(lambda: deliver(for_another_message(app), handle_first), second)
    assert app.committed() == set()


@with_threads
@each_runtime
@pytest.mark.parametrize("context", [Context, copy_context])
def test_a_thread_can_use_a_service_that_another_thread_opened(app, scoped, runtime, context):
    mode = Managed(app, f"runtime: {runtime}\n")

    def run_service():
        with mode.service_session(scoped(), scoped) as inner:
            assert in_thread(scoped) is inner
            in_thread(lambda: app.insert(scoped, "effect"))

    deliver_with(mode.package, scoped)(app, lambda _: in_thread(run_service, context))
    assert app.committed() == {"credit", "effect"}


@with_threads
def test_a_standalone_service_on_a_plain_session_leaves_its_scope_to_other_code(app, scoped):
    mode = Managed(app, "runtime: none\n")

    def unrelated_job():
        with request(scoped, None):
            app.insert(scoped, "unrelated")
            scoped.commit()

    def handle(session):
        with mode.service_session(session, scoped):
            app.insert(scoped, "effect")
            in_thread(unrelated_job)
        raise Rejected

    with pytest.raises(Rejected):
        mode.deliver(handle)
    assert app.committed() == {"unrelated"}


@with_threads
def test_a_standalone_delivery_inside_another_has_its_own_transaction(app, scoped):
    deliver, nested = deliver_with(Managed(app, "runtime: none\n").package, scoped), for_another_message(app)

    def handle(_):
        app.insert(scoped, "effect")
        deliver(nested, lambda _: nested.insert(scoped, "nested"))
        raise Rejected

    with pytest.raises(Rejected):
        deliver(app, handle)
    assert (app.committed(), nested.committed()) == (set(), {"credit", "nested"})


@with_threads
@pytest.mark.parametrize("mode", MODES.values(), ids=list(MODES), indirect=True)
@pytest.mark.parametrize("is_first", ["child", "service"])
@pytest.mark.parametrize("context", [Context, copy_context])
@pytest.mark.combine("is_first", "context")
def test_a_child_must_not_be_first_in_a_services_nested_scope(app, mode, scoped, is_first, context):
    def write():
        SCOPE.set("nested")
        app.insert(scoped, "effect")

    def handle(session):
        with mode.service_session(session, scoped), request(scoped, "nested"):
            if is_first == "service":
                scoped()
            in_thread(write, context)
            scoped.commit()

    works = is_first == "service" and context is copy_context
    message = "first to use this scope" if is_first == "child" else "copy_context"
    with nullcontext() if works else pytest.raises(mode.package.AtomicityError, match=message):
        mode.deliver(handle)
    assert app.committed() == ({"credit", "effect"} if works else set())
    assert scoped.registry.registry == {}


@with_threads
@each_runtime
def test_nothing_refers_to_a_deliverys_scope_or_sessions_afterwards(app, scoped, runtime):
    class Scope:
        pass

    mode, seen = Managed(app, f"runtime: {runtime}\n"), weakref.WeakSet()

    def handle(session):
        with mode.service_session(session, scoped) as inner:
            app.insert(inner, "effect")
            with request(scoped, Scope()):
                seen.update([session, inner, scoped(), SCOPE.get()])

    with request(scoped, Scope()):
        seen.add(SCOPE.get())
        deliver_with(mode.package, scoped)(app, handle)
    gc.collect()
    assert list(seen) == []


@on("sqlite")
def test_a_package_without_scoped_sessions_rejects_one_before_any_statement(app):
    mode, statements = Managed(app, UNSCOPED), []
    with app.session() as session:
        scoped = scoped_like(app, session, no_request)
        event.listen(session.bind, "before_cursor_execute", lambda *arguments: statements.append(arguments))
        with pytest.raises(TypeError, match=ADD_THE_EXTRA):
            deliver_with(mode.package, scoped)(app, lambda _: None)
        with pytest.raises(TypeError, match=ADD_THE_EXTRA), mode.service_session(session, scoped):
            pass
        with pytest.raises(TypeError, match=ADD_THE_EXTRA), app.entered(mode.package.service_session(scoped, scoped)):
            pass
    assert statements == []


@on("sqlite")
def test_a_package_without_scoped_sessions_runs_services(app):
    mode = Managed(app, UNSCOPED)

    def handle(session):
        with mode.service_session(session) as inner:
            app.insert(inner, "effect")
            inner.commit()

    assert [mode.deliver(handle) for _ in range(2)] == [True, False]
    assert app.committed() == {"credit", "effect"}


SERVICES = {"services/sessions_sync", "sessions/rebinding_sync", "services/__init__", "services/write_log"}
SERVICES |= {"services/detached", "services/follow_ups", "services/function_writes"}
SERVICES |= {"services/listeners", "support/__init__", "support/optional_internals", "support/own_modules"}
SERVICES |= {"services/binds", "services/request_info", "services/request_state", "support/dialects"}
SERVICES |= {"sessions/__init__"}
MANAGED_SERVICES = SERVICES | {"claims/current_session_sync", "claims/block_internals"}  # `claim_*` needs these anyway.
SCOPES = {"sessions/__init__", "sessions/scopes", "sessions/redirection_sync", "sessions/scoped_delivery_sync"}
SCOPED_SERVICES = {
    "sessions/scopes",
    "services/scoped_sessions_sync",
    "services/scopes",
    "services/savepoints",
    "services/child_commits",
}


@pytest.mark.parametrize(
    ("transaction", "extras", "added"),
    [
        ("managed", "service_session", MANAGED_SERVICES),
        ("managed", "scoped_session", SCOPES),
        ("managed", "service_session, scoped_session", MANAGED_SERVICES | SCOPES | SCOPED_SERVICES),
        ("caller", "service_session", SERVICES),
        ("caller", "scoped_session", set()),
        ("caller", "service_session, scoped_session", SERVICES | SCOPED_SERVICES),
    ],
)
def test_each_extra_adds_only_its_own_modules(transaction, extras, added):
    spec = f"inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\ntransaction: {transaction}\nruntime: none\n"
    with_extras, without = (set(package_sources(f"{spec}extras: [{listed}]\n")) for listed in (extras, ""))
    assert with_extras - without == {f"_core/{module}.py" for module in added}
