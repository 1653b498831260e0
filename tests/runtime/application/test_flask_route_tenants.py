"""With `app.flask`, a worker, a replay and a job's delivery fail instead of dropping a tenant, and only then."""

import logging
from contextlib import contextmanager

import pytest
import sqlalchemy as sa
from flask import g, render_template_string
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.application import flask_shop
from tests.runtime.application.conftest import module, on_postgresql
from tests.runtime.application.flask_shop import Post, db
from tests.support.command_line import caller
from tests.support.generated import generated

pytestmark = on_postgresql
SPEC = f"""
inbox: flask_shop
dialects: [postgresql, sqlite, mariadb]
key: {{message_id: string(100)}}
app:
  sessions: {flask_shop.__name__}:db.session
  flask: {flask_shop.__name__}:app
  context: {__name__}:context
consumers:
  publish: {{}}
  email: {{effect: external, lease: 1m}}
broker: {{kind: webhook, client: flask, worker: false}}
dead_letters: {{max_failures: 1}}
migrations: none
"""
WITH_WORKER = SPEC.replace("worker: false", "worker: true")
IN_CONTEXT = []  # What `app.context` calls with each message.
PLAIN_SESSIONS = sessionmaker()
log = logging.getLogger(__name__)


@contextmanager
def context(message):
    for function in IN_CONTEXT if message else ():
        function(message)
    yield


class Path:
    """The way from the code that has the tenant to the handler: "worker", "replay" or "job"."""

    def __init__(self, name, shop, call):
        self.name, self.shop, self._call = name, shop, call
        self.use(WITH_WORKER if name == "worker" else SPEC)

    def use(self, spec):
        self.shop.package = generated(spec)

    def deliver(self, prepare, find):
        """Run `prepare` in the route or job, and store what `find` returns in the handler. Return the output."""
        shop = self.shop
        shop.handle(lambda session, message: 1 / 0)
        if self.name != "job":
            flask_shop.app.before_request(lambda: prepare() and None)
            routes = module(shop.package, "transport").webhooks(verify=lambda request: True)
            flask_shop.app.register_blueprint(routes)
            self.post()
        shop.handle(lambda session, message: session.add(Post(title=find(session) or "nobody")))
        if self.name != "job":
            return self.work() if self.name == "worker" else self.replay()
        with flask_shop.app.app_context():
            prepare()
            try:
                return shop.deliver(shop.package.app_sessions, "north")
            except shop.package.AtomicityError as error:
                return str(error)

    def post(self):
        reply = flask_shop.app.test_client().post("/publish", json={"message_id": "1", "title": "north"})
        assert reply.status_code == 204

    def work(self):
        self._call(self.shop.package, None, "run", "publish", "--until-empty")
        return "".join(letter.error for letter in self.letters())

    def replay(self, *options):
        result = self._call(self.shop.package, None, "dead-letters", "replay", "--all", *options)
        return result.out + result.err

    def letters(self):
        with Session(self.shop.engine) as session:
            return session.scalars(sa.select(self.shop.package.models.DeadLetter)).all()


@pytest.fixture(params=["worker", "replay"])
def path(request, shop, monkeypatch, capsys):
    yield Path(request.param, shop, caller(monkeypatch, capsys))
    IN_CONTEXT.clear()


def on(*paths):
    return pytest.mark.parametrize("path", paths, indirect=True)


@pytest.fixture
def listen():
    """A function that registers a listener until the test ends."""
    added = []
    yield lambda *listener: (sa.event.listen(*listener), added.append(listener))
    for listener in added:
        sa.event.remove(*listener)


def in_g(name="tenant", value="north"):
    return lambda: setattr(g, name, value)


def in_info(name="tenant", value="north"):
    return lambda: db.session.info.update({name: value})


def set_tenant(session=db.session):
    session.execute(sa.text("SET LOCAL app.tenant = 'north'"))


def read_setting(session):
    return session.scalar(sa.text("SELECT current_setting('app.tenant', true)"))


def read_g(session):
    return g.get("tenant")


# How the error names an entry, the function that sets it, and how the handler reads it.
ENTRIES = {
    "g.tenant": (in_g, read_g),
    "db.session.info['tenant']": (in_info, lambda session: session.info.get("tenant")),
}


@pytest.mark.parametrize("value", ["north", None])
@pytest.mark.parametrize("entry", ENTRIES)
@pytest.mark.combine("entry", "value")
@pytest.mark.combine("entry", "path")
def test_a_routes_entry_is_missed_until_the_context_sets_it(path, entry, value):
    setter, find = ENTRIES[entry]
    output = path.deliver(setter(value="south"), find)
    assert f"the route had {entry}, but" in output and f"Set {entry} from the message" in output
    assert path.shop.committed() == ([], 0)
    (letter,) = path.letters()
    assert "south" not in letter.headers + letter.raw_headers + letter.error

    IN_CONTEXT.append(lambda message: setter(value=value and message["title"])())
    path.replay()
    assert (path.shop.committed(), path.letters()) == (([value or "nobody"], 1), [])


@on("worker")
def test_the_error_names_every_entry_and_the_handler_can_set_them(path):
    def prepare():
        g.tenant, g.tenant_scoped = "south", True

    def read(_session):
        return g.tenant if g.get("tenant_scoped") else None

    assert "Set g.tenant and g.tenant_scoped from the message" in path.deliver(prepare, read)

    def handle(session, message):
        g.tenant, g.tenant_scoped = message["title"], True
        session.add(Post(title=read(session)))

    path.shop.handle(handle)
    path.replay()
    assert (path.shop.committed(), path.letters()) == ((["north"], 1), [])


@on("worker")
def test_an_entry_that_selects_no_tenant_can_get_a_default(path):
    IN_CONTEXT.append(lambda _message: g.setdefault("tenant", None))
    path.deliver(in_g(), read_g)
    assert (path.shop.committed(), path.letters()) == ((["nobody"], 1), [])


@on("worker")
def test_a_replay_can_ignore_the_tenant(path):
    path.deliver(in_g(), read_g)
    assert "the route had g.tenant" in path.replay("--yes")
    path.replay("--ignore-tenant")
    assert (path.shop.committed(), path.letters()) == ((["nobody"], 1), [])


@pytest.mark.parametrize("place", ["handler", "set_config", "after_begin"])
@pytest.mark.combine("place", "path")
def test_a_routes_setting_is_missed_until_the_delivery_has_it(path, listen, place):
    assert "had run `SET LOCAL APP.TENANT`" in path.deliver(set_tenant, read_setting)
    assert path.shop.committed() == ([], 0)

    def handle(session, message):
        if place == "handler":
            set_tenant(session)
        elif place == "set_config":
            session.execute(sa.text("SELECT set_config('app.tenant', :name, true)"), {"name": message["title"]})
        session.add(Post(title=read_setting(session)))

    if place == "after_begin":
        listen(Session, "after_begin", lambda session, transaction, connection: set_tenant(connection))
    path.shop.handle(handle)
    path.replay()
    assert (path.shop.committed(), path.letters()) == ((["north"], 1), [])


@on("worker")
def test_a_duplicate_needs_no_tenant(path):
    path.deliver(set_tenant, lambda session: set_tenant(session) or "north")
    path.post()
    path.work()
    assert (path.shop.committed(), path.letters()) == ((["north"], 1), [])


@on("worker", "replay", "job")
def test_a_tenant_that_only_the_last_flush_reads_is_missed(path, listen):
    listen(Post, "before_insert", lambda mapper, connection, post: getattr(g, "current_org_id", None))
    assert "g.current_org_id, but" in path.deliver(in_g("current_org_id"), lambda session: "north")
    assert path.shop.committed() == ([], 0)


@on("worker", "job")
def test_a_tenant_in_g_is_missed_with_a_plain_factory(path):
    PLAIN_SESSIONS.configure(bind=path.shop.engine)
    path.use(WITH_WORKER.replace(f"{flask_shop.__name__}:db.session", f"{__name__}:PLAIN_SESSIONS"))
    assert "g.tenant, but" in path.deliver(in_g(), read_g)
    assert path.shop.committed() == ([], 0)


@on("worker")
def test_a_workers_batch_misses_the_tenant(path):
    path.use(
        WITH_WORKER.replace("publish: {}", "publish: {batch: each}").replace(f"  context: {__name__}:context\n", "")
    )
    assert "the route had g.tenant" in path.deliver(in_g(), read_g)
    assert path.shop.committed() == ([], 0)


@on("job")
def test_a_job_with_a_tenant_in_g_gets_advice_that_works(path):
    shop = path.shop
    assert "Pass `db.session()`" in path.deliver(in_g(), read_g)
    assert shop.committed() == ([], 0)
    with flask_shop.app.app_context():
        g.tenant = "north"
        assert shop.deliver(db.session(), "own session") == "PROCESSED"
        with flask_shop.app.app_context():
            assert shop.deliver(db.session, "own context") == "PROCESSED"
        IN_CONTEXT.append(lambda message: setattr(g, "tenant", message["title"]))
        assert shop.deliver(db.session, "south") == "PROCESSED"
    assert shop.committed() == (["nobody", "north", "south"], 3)


@on("job")
def test_a_jobs_cache_does_not_reach_its_deliveries(path):
    def client(tenant):
        if "client" not in g:
            g.client = f"client of {tenant}"
        return g.client

    path.shop.handle(lambda session, message: session.add(Post(title=client(message["title"]))))
    with flask_shop.app.app_context():
        g.tenant = "platform"
        client("platform")
        for tenant in ("north", "south"):
            path.shop.deliver(db.session, tenant)
    assert path.shop.committed() == (["client of north", "client of south"], 2)


def log_with_tenant(session):
    record = logging.makeLogRecord({})
    filterer = logging.Filterer()
    filterer.addFilter(lambda record: g.get("tenant") or True)
    assert filterer.filter(record)


def look_up_tenant(session):
    if "tenant" not in g:
        session.add(Post(title="lookup"))
        session.flush()
        session.execute(sa.delete(Post))
        g.tenant = "north"


def borrow_tenant(session):
    assert g.get("tenant") is None
    g.tenant = "north"
    session.flush()
    del g.tenant


# What the route or job does, and what the handler then does.
CORRECT = {
    "audit user": (in_g("user"), lambda session: g.get("user", "system")),
    "locale": (in_g("lang_code"), lambda session: g.get("lang_code", "en")),
    "request id": (in_g("request_id"), lambda session: getattr(g, "request_id", None)),
    "query counter": (in_g("queries", 0), lambda session: "queries" in g),
    "cached query": (in_g("settings"), lambda session: g.get("settings") or g.setdefault("settings", 1)),
    "company name": (in_g("company_name"), lambda session: render_template_string("{{ g.company_name or 1 }}")),
    "unread tenant": (in_g(), lambda session: None),
    "no tenant": (in_g(value=None), read_g),
    "tenant in the log": (in_g(), log_with_tenant),
    "tenant from the event": (in_g(), lambda session: in_g()() or g.get("tenant")),
    "tenant from a lookup": (in_g(), look_up_tenant),
    "tenant for a while": (in_g(), borrow_tenant),
}
# A job's session has stricter rules.
CORRECT_IN_ROUTES = {
    "user in info": (in_info("user"), lambda session: session.info.get("user", "system")),
    "SQL function": (lambda: db.session.scalar(sa.select(sa.func.lower("A"))), lambda session: None),
}


@pytest.mark.parametrize(
    ("path", "name"),
    [(path, name) for path in ("worker", "job") for name in CORRECT] + [("replay", name) for name in CORRECT_IN_ROUTES],
    indirect=["path"],
)
def test_a_correct_application_is_not_refused(path, name):
    prepare, work = (CORRECT | CORRECT_IN_ROUTES)[name]
    output = path.deliver(prepare, lambda session: [work(session), "north"][1])
    assert (path.shop.committed(), path.letters()) == ((["north"], 1), []), output
