"""A service raises if it would run without what the request has put on its session, and the error's advice works."""

import re
import threading
from contextlib import ExitStack, contextmanager, suppress
from copy import copy
from types import SimpleNamespace

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine, async_scoped_session, async_session, async_sessionmaker
from sqlalchemy.orm import Query, Session, scoped_session, sessionmaker, with_loader_criteria

from tests.runtime.caller.application import Entry
from tests.runtime.caller.conftest import on
from tests.runtime.claims.standalone.specs import ALL_EXTRAS

pytestmark = on("sqlite")
UNPAID = {"north", "south"}
PAID = UNPAID | {"credit", "paid north"}


@pytest.fixture
def extras():
    return ALL_EXTRAS


def sync(session):
    return getattr(session, "sync_session", session)


def pay(session, message):
    for entry in session.query(Entry).filter_by(message=message).all():
        session.add(Entry(message=message, name=f"paid {entry.name}"))
    session.commit()


def limit(state, tenant):
    if tenant and state.is_select:
        state.statement = state.statement.options(with_loader_criteria(Entry, Entry.name == tenant))


def only_north(state):
    limit(state, "north")


class Shop:
    """Has a row for each of two tenants. Its service pays every row that it sees."""

    def __init__(self, app, engine, is_scoped, base=Session, **options):
        self.app, self.is_scoped = app, is_scoped
        self.session_class = type("ShopSession", (base,), {})
        if app.is_async:
            self.sessions = async_sessionmaker(AsyncEngine(engine), sync_session_class=self.session_class, **options)
            self.scoped = async_scoped_session(self.sessions, lambda: 0)
        else:
            self.sessions = sessionmaker(engine, class_=self.session_class, **options)
            self.scoped = scoped_session(self.sessions)
        self.factory = self.sessions
        self.before_block = self.first_line = ""
        self.service = lambda session: pay(session, app.message)

    def listen(self, event, listener):
        sa.event.listen(self.session_class, event, listener)

    def filter_by(self, tenant_of):
        self.listen("do_orm_execute", lambda state: limit(state, tenant_of(state.session)))

    def deliver(self, prepare=lambda _session: None, around_block=ExitStack):
        session = self.scoped() if self.is_scoped else self.sessions()
        self.names = {"session": session, "SessionLocal": self.sessions, "db": SimpleNamespace(session=self.scoped)}
        self.names |= {"sqlalchemy": sa, "only_north": only_north}
        factory = eval(self.factory, self.names) if isinstance(self.factory, str) else self.factory
        arguments = (self.scoped,) if self.is_scoped else (session, factory)
        try:
            prepare(sync(session))
            with sync(session).begin():
                assert self.app.claim(sync(session))
                exec(self.before_block, self.names)
                with around_block(), self.app.entered(self.app.package.service_session(*arguments)) as inner:
                    exec(self.first_line, self.names | {"inner": inner})
                    self.service(sync(inner))
        finally:
            sync(session).close()
            self.scoped.registry.clear()

    def reject(self, prepare, match):
        """Return the error's text."""
        with pytest.raises(self.app.package.AtomicityError, match=match) as raised:
            self.deliver(prepare)
        assert self.app.committed() == UNPAID
        return str(raised.value)

    def follow(self, error):
        """Change the route as the error says."""
        if found := re.search("Pass the factory `(.*?)`", error):
            self.factory = found[1]
        else:
            self.first_line += re.search("[Ss]tart (?:the block|it) with `(.*?)`", error)[1] + "\n"
        if found := re.search("Write `(.*?)` before the block", error):
            self.before_block = found[1]


@pytest.fixture(params=["plain", "scoped"])
def is_scoped(request):
    return request.param == "scoped"


@contextmanager
def open_shop(app, is_scoped=False, **options):
    with app.session() as session:
        for name in UNPAID:
            app.add(session, name)
        session.commit()
        yield Shop(app, session.bind, is_scoped, **options)


def with_info(**entries):
    return lambda session: session.info.update(entries)


def subscript(info):
    with suppress(KeyError):
        return info["tenant"]


def after_creating_the_list(info):
    if "tenant" not in info:
        info["tenant"] = []
    return "".join(info["tenant"])


# Each has the request's entry, and how the filter gets the tenant from `info`.
READS = {
    "get": ("north", lambda info: info.get("tenant")),
    "in": ("north", lambda info: "tenant" in info and info["tenant"]),
    "caught KeyError": ("north", subscript),
    "uncaught KeyError": ("north", lambda info: info["tenant"]),
    "setdefault": ("north", lambda info: info.setdefault("tenant", "south")),
    "pop": ("north", lambda info: info.pop("tenant", None)),
    "dict()": ("north", lambda info: dict(info).get("tenant")),
    "items": ("north", lambda info: dict(info.items()).get("tenant")),
    "copy": ("north", lambda info: info.copy().get("tenant")),
    "flag": (True, lambda info: info.get("tenant") and "north"),
    "false flag": (False, lambda info: info.get("tenant") is False and "north"),
    "list": (["north"], lambda info: "".join(info.get("tenant", []))),
    "created list": (["north"], after_creating_the_list),
    "created dict": ({"name": "north"}, lambda info: info.setdefault("tenant", {}).get("name")),
}


@pytest.mark.parametrize("read", READS)
def test_a_filter_that_misses_its_entry_raises(app, is_scoped, read):
    value, tenant_of = READS[read]
    with open_shop(app, is_scoped) as shop:
        shop.filter_by(lambda session: tenant_of(session.info))
        shop.follow(shop.reject(with_info(tenant=value), r"lacks info\['tenant'\]"))
        shop.deliver(with_info(tenant=value))
    assert app.committed() == PAID


@pytest.mark.parametrize("name", ["inbox_id", "_inbox_id", "inbox.id", "inbox_open_blocks_owner"])
@pytest.mark.parametrize("place", ["info", "attribute"])
def test_an_applications_name_that_starts_with_inbox_is_required(app, place, name):
    def entries(session):
        return session.info if place == "info" else vars(session)

    with open_shop(app) as shop:
        shop.filter_by(lambda session: entries(session).get(name))
        shop.reject(lambda session: entries(session).update({name: "north"}), f"lacks .*{name}")


def test_the_advice_for_a_second_entry_keeps_the_first(app, is_scoped):
    prepare = with_info(tenant="north", user="ada")
    users = []
    with open_shop(app, is_scoped) as shop:
        shop.filter_by(lambda session: session.info.get("tenant"))
        shop.listen("before_flush", lambda session, *_: users.append(session.info.get("user")))
        for key in ("tenant", "user"):
            shop.follow(shop.reject(prepare, f"lacks info..{key}"))
        shop.deliver(prepare)
    assert (app.committed(), users[-1]) == (PAID, "ada")


def test_a_default_that_the_request_has_replaced_raises(app, is_scoped):
    with open_shop(app, is_scoped, info={"tenant": "south"}) as shop:
        shop.filter_by(lambda session: session.info["tenant"])
        shop.follow(shop.reject(with_info(tenant="north"), "lacks info"))
        shop.deliver(with_info(tenant="north"))
    assert app.committed() == PAID


def test_the_application_can_give_its_service_another_tenant(app, is_scoped):
    with open_shop(app, is_scoped) as shop:
        shop.filter_by(lambda session: session.info.get("tenant"))
        shop.factory = "lambda: SessionLocal(info={'tenant': 'north'})"
        shop.first_line = "db.session.info['tenant'] = 'north'" if is_scoped else ""
        shop.deliver(with_info(tenant="south"))
    assert app.committed() == PAID


def test_a_nested_service_needs_what_the_enclosing_one_has_not_read(app):
    def service(session):
        with app.entered(app.package.service_session(async_session(session) or session, shop.sessions)) as nested:
            pay(sync(nested), app.message)

    with open_shop(app) as shop:
        shop.filter_by(lambda session: session.info.get("tenant"))
        shop.service = service
        shop.reject(with_info(tenant="north"), "lacks info")


def test_a_scoped_factory_needs_the_entries_of_the_session_that_it_replaces(app):
    def prepare(_session):
        shop.scoped.info["tenant"] = "north"

    with open_shop(app) as shop:
        shop.filter_by(lambda session: session.info.get("tenant"))
        shop.factory = shop.scoped
        shop.follow(shop.reject(prepare, "lacks info"))
        shop.deliver(prepare)
    assert app.committed() == PAID


@pytest.mark.parametrize("catcher", ["service", "route"])
def test_a_caught_error_stores_nothing(app, catcher):
    def service(session):
        with suppress(app.package.AtomicityError if catcher == "service" else ()):
            pay(session, app.message)

    with open_shop(app) as shop:
        shop.filter_by(lambda session: session.info.get("tenant"))
        shop.service = service
        caught = app.package.AtomicityError if catcher == "route" else ()
        with pytest.raises(app.package.AtomicityError, match="lacks info"):
            shop.deliver(with_info(tenant="north"), around_block=lambda: suppress(caught))
    assert app.committed() == UNPAID


def test_an_entry_that_is_missed_after_the_last_statement_raises(app):
    with open_shop(app) as shop:
        shop.service = lambda session: session.info.get("tenant")
        shop.reject(with_info(tenant="north"), "lacks info")


@pytest.mark.parametrize("place", ["global", "thread-local"])
def test_a_begin_listener_that_passes_on_a_missing_tenant_raises(app, is_scoped, place):
    current = SimpleNamespace() if place == "global" else threading.local()

    with open_shop(app, is_scoped) as shop:
        shop.listen("after_begin", lambda session, *_: setattr(current, "tenant", session.info.get("tenant")))
        shop.filter_by(lambda session: session.connection() and current.tenant)
        shop.follow(shop.reject(with_info(tenant="north"), "lacks info"))
        shop.deliver(with_info(tenant="north"))
    assert app.committed() == PAID


def select_tenant(session, transaction, connection):
    """Do what the listener in docs/tenants.md does. The session's attribute is an alternative to `info`."""
    tenant = session.info.get("tenant") or getattr(session, "tenant", None)
    if tenant and not transaction.nested:
        connection.execution_options(tenant=tenant)


def selected_tenant(session):
    return session.connection().get_execution_options().get("tenant")


def test_the_advice_for_the_manuals_begin_listener_works(app, is_scoped):
    with open_shop(app, is_scoped) as shop:
        shop.listen("after_begin", select_tenant)
        shop.filter_by(selected_tenant)
        shop.follow(shop.reject(with_info(tenant="north"), "lacks info"))
        shop.deliver(with_info(tenant="north"))
    assert app.committed() == PAID


def deliver_injected(shop, prepare, claim_sessions, lines=()):
    """Follow "Injected services" in docs/frameworks.md, and return the tenant that the claim had."""
    db, session = shop.sessions(), claim_sessions()
    prepare(sync(db))
    with sync(session), sync(session).begin():
        for line in lines:
            exec(line, {"db": db, "session": session, "sqlalchemy": sa, "select_tenant": select_tenant})
        assert shop.app.claim(sync(session))
        tenant = selected_tenant(sync(session))
        with shop.app.entered(shop.app.package.service_session(session, lambda: db)):
            shop.service(sync(db))
    return tenant


def bare_sessions(shop):
    return (async_sessionmaker if shop.app.is_async else sessionmaker)(shop.sessions.kw["bind"])


@pytest.mark.parametrize("place", ["info", "attribute"])
@pytest.mark.parametrize("owner", ["both sessions", "sessionmaker", "db"])
def test_a_claim_that_misses_the_tenant_of_an_injected_session_raises(app, owner, place):
    def prepare(db):
        (db.info if place == "info" else vars(db)).update(tenant="north")
        if owner == "db":
            sa.event.listen(db, "after_begin", select_tenant)

    with open_shop(app) as shop:
        if owner != "db":
            shop.listen("after_begin", select_tenant)
        shop.filter_by(selected_tenant)
        claim_sessions = shop.sessions if owner == "both sessions" else bare_sessions(shop)
        lines = []
        for what in [place] if owner == "both sessions" else ["after_begin listener select_tenant", place]:
            with pytest.raises(app.package.AtomicityError, match=f"claim's session lacks (the )?{what}") as raised:
                deliver_injected(shop, prepare, claim_sessions, lines)
            assert app.committed() == UNPAID
            lines.append(re.search("Add `(.*?)` before the claim", str(raised.value))[1])
        assert deliver_injected(shop, prepare, claim_sessions, lines) == "north"
    assert app.committed() == PAID


@pytest.mark.parametrize("has_listener", [False, True])
def test_the_claim_needs_no_entry_that_only_the_injected_services_read(app, has_listener):
    def service(session):
        assert session.info["user"] == "ada"
        pay(session, app.message)

    with open_shop(app) as shop:
        if has_listener:
            shop.listen("after_begin", select_tenant)
        shop.filter_by(lambda session: session.info["region"])
        shop.service = service
        deliver_injected(shop, with_info(region="north", user="ada"), shop.sessions)
    assert app.committed() == PAID


def queue_if_missing(info):
    if "events" not in info:
        info["events"] = []
    info["events"].append("paid")


def cache_after_a_query(session):
    cache = session.info.get("cache")
    if cache is None:
        cache = session.info["cache"] = {}
    cache["one"] = session.scalar(sa.select(1))


def same_tenant_again(info):
    if "tenant" not in info:
        info["tenant"] = "north"


# Each has the request's entries, and what the service does first.
HARMLESS = {
    "unread": ({"started": 1.5, "events": ["seen"]}, lambda session: None),
    "None": ({"tenant": None}, lambda session: session.info.get("tenant") or "tenant" in session.info),
    "equal default": ({"is_admin": False}, lambda session: session.info.get("is_admin", False)),
    "derived again": ({"tenant": "north"}, lambda session: same_tenant_again(session.info)),
    "own flag": ({"is_dirty": True}, lambda session: session.info.update(is_dirty=False) or session.info["is_dirty"]),
    "setdefault queue": ({"events": ["seen"]}, lambda session: session.info.setdefault("events", []).append("paid")),
    "created queue": ({"events": ["seen"]}, lambda session: queue_if_missing(session.info)),
    "empty queue": ({"events": []}, lambda session: session.info.get("events", [])),
    "popped queue": ({"events": ["seen"]}, lambda session: session.info.pop("events", [])),
    "cache": ({"cache": {"two": 2}}, cache_after_a_query),
}


@pytest.mark.parametrize("pattern", HARMLESS)
def test_a_harmless_use_of_info_is_accepted(app, pattern):
    entries, use = HARMLESS[pattern]

    def service(session):
        use(session)
        pay(session, app.message)
        session.info.pop("events", None)

    with open_shop(app) as shop:
        shop.filter_by(lambda _session: "north")
        shop.service = service
        shop.deliver(with_info(**entries))
    assert app.committed() == PAID


@pytest.mark.parametrize("drain", ["get", "pop"])
def test_a_commit_listener_can_look_for_its_queue_and_take_its_flag(app, drain):
    sent = []

    def send(session):
        session.info.pop("has_writes", False)
        sent.extend(getattr(session.info, drain)("events", []))

    send.allowed_in_services = True
    with open_shop(app) as shop:
        shop.filter_by(lambda _session: "north")
        shop.listen("after_commit", send)
        shop.deliver(with_info(events=["seen"], has_writes=True))
    assert (app.committed(), sent) == (PAID, ["seen"])


def test_the_advice_for_a_queue_works(app):
    def service(session):
        assert not session.info.get("events")
        pay(session, app.message)

    with open_shop(app) as shop:
        shop.filter_by(lambda _session: "north")
        shop.service = service
        shop.reject(with_info(events=["seen"]), "is a queue or a cache, give it an empty one")
        shop.factory = "lambda: SessionLocal(info={'events': []})"
        shop.deliver(with_info(events=["seen"]))
    assert app.committed() == PAID


def test_an_injected_session_keeps_its_own_info(app):
    with open_shop(app) as shop:
        injected = shop.sessions()
        info = injected.info
        shop.factory, shop.service = lambda: injected, lambda session: session.info.update(total=1)
        shop.deliver(with_info(tenant="north"))
    assert injected.info is info
    assert (info["total"], info.get("tenant")) == (1, None)


@pytest.mark.parametrize("name", ["tenant", "_tenant"])
@pytest.mark.parametrize("target", ["given", "sync"])
def test_a_missing_attribute_raises(app, is_scoped, name, target):
    def holder(session):
        return (target == "given" and async_session(session)) or session

    def prepare(session):
        setattr(holder(session), name, "north")

    with open_shop(app, is_scoped) as shop:
        shop.filter_by(lambda session: getattr(holder(session), name, None))
        shop.follow(shop.reject(prepare, f"lacks the attribute {name}"))
        shop.deliver(prepare)
    assert app.committed() == PAID


def test_a_missing_listener_raises(app, is_scoped):
    def prepare(session):
        sa.event.listen(session, "do_orm_execute", only_north)

    with open_shop(app, is_scoped) as shop:
        shop.follow(shop.reject(prepare, "lacks the do_orm_execute listener only_north"))
        shop.deliver(prepare)
    assert app.committed() == PAID


def test_the_outer_transactions_listeners_and_replaced_methods_are_harmless(app, is_scoped):
    calls = []

    def prepare(session):
        for event in ("after_begin", "before_commit", "after_commit"):
            sa.event.listen(session, event, lambda *_, event=event: calls.append(event))
        session.close = session.close
        session.user, session._changes = None, ["seen"]

    with open_shop(app, is_scoped) as shop:
        shop.filter_by(lambda _session: "north")
        shop.deliver(prepare)
    assert (app.committed(), calls) == (PAID, ["after_begin", "before_commit", "after_commit"])


class NorthQuery(Query):
    def all(self):
        return Query.all(self.filter(Entry.name == "north"))


class NorthSession(Session):
    def query(self, *entities):
        return super().query(*entities).filter(Entry.name == "north")


@pytest.mark.parametrize("kind", ["query class", "class", "listener"])
def test_another_factory_than_the_requests_raises(app, kind):
    options = {"query class": {"query_cls": NorthQuery}, "class": {"base": NorthSession}}.get(kind, {})
    with open_shop(app, **options) as shop:
        if kind == "listener":
            shop.listen("do_orm_execute", only_north)
        shop.factory = async_sessionmaker() if app.is_async else sessionmaker()
        error = shop.reject(with_info(), f"lacks the (do_orm_execute )?{kind} ")
        if kind == "listener":
            shop.follow(error)
        else:
            shop.factory = re.search(r"`service_session\(session, (\w+)\)`", error)[1]
        shop.deliver()
    assert app.committed() == PAID


@contextmanager
def second_database(app, tmp_path):
    other = copy(app)
    other.url = app.url.set(database=str(tmp_path / "other.db"))
    with other.session() as session:
        Entry.metadata.create_all(session.bind)
        yield session


STATEMENTS = {
    "flush": lambda app, session: app.add(session, "effect"),
    "insert": lambda app, session: app.insert(session, "effect"),
    "read": lambda _app, session: session.scalars(sa.select(Entry)).all(),
    "Core read": lambda _app, session: session.execute(sa.select(Entry.__table__)).all(),
}


@pytest.mark.parametrize("statement", STATEMENTS)
@pytest.mark.parametrize("owner", ["both", "request", "factory"])
def test_a_statement_for_another_database_raises(app, tmp_path, statement, owner):
    def bound(session):
        sync(session).bind_mapper(Entry, other.bind)
        return session

    with second_database(app, tmp_path) as other, open_shop(app) as shop:
        shop.service = lambda session: STATEMENTS[statement](app, session)
        if owner != "request":
            shop.factory = lambda: bound(shop.sessions())
        shop.reject(with_info() if owner == "factory" else bound, "the table entry, which its session binds to another")
        assert not other.scalars(sa.select(Entry)).all()


def test_the_advice_for_another_database_works(app, tmp_path):
    def service(_session):
        with sync(shop.sessions()) as own:
            app.add(own, "effect")
            own.commit()

    with second_database(app, tmp_path) as other:
        engine = AsyncEngine(other.bind) if app.is_async else other.bind
        with open_shop(app, binds={Entry: engine}) as shop:
            shop.service = lambda session: app.add(session, "effect")
            shop.reject(with_info(), r"`with SessionLocal\(\) as other:`")
            shop.service = service
            shop.deliver()
        assert other.scalars(sa.select(Entry.name)).all() == ["effect"]
    assert app.committed() == UNPAID | {"credit"}


def test_a_read_that_would_go_to_a_replica_is_accepted(app, tmp_path):
    class Routing(Session):
        def get_bind(self, mapper=None, *, clause=None, **options):
            is_write = self._flushing or isinstance(clause, sa.UpdateBase)
            return super().get_bind(mapper, clause=clause, **options) if is_write else replica.bind

    with second_database(app, tmp_path) as replica, open_shop(app, base=Routing) as shop:
        shop.filter_by(lambda _session: "north")
        shop.service = lambda session: (session.execute(sa.text("SELECT 1")), pay(session, app.message))
        shop.deliver()
    assert app.committed() == PAID


def test_the_factorys_plain_bind_is_ignored(app, tmp_path):
    """A test often overrides the request's session, and leaves `SessionLocal` bound to the real database."""
    with second_database(app, tmp_path) as other, open_shop(app) as shop:
        shop.filter_by(lambda _session: "north")
        shop.factory = lambda: shop.sessions(bind=AsyncEngine(other.bind) if app.is_async else other.bind)
        shop.deliver()
    assert app.committed() == PAID
