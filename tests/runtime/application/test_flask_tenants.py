"""With `app.flask`, a request's delivery keeps its tenant, and a job's raises instead of dropping one."""

from contextlib import contextmanager, suppress

import pytest
import sqlalchemy as sa
from flask import g, request

from tests.runtime.application import flask_shop
from tests.runtime.application.conftest import module, on_postgresql, publish
from tests.runtime.application.flask_shop import NAMED_APPLICATION, Post, db
from tests.support.generated import generated

pytestmark = on_postgresql
ADVICE = r"Pass `db\.session\(\)`"
SET_TENANT = sa.text("SET LOCAL app.tenant = 'north'")


def use(shop, spec=NAMED_APPLICATION):
    shop.package = generated(spec)
    shop.handle(publish)
    return shop


def publish_tenant(session, message):
    session.add(Post(title=session.info.get("tenant", "nobody")))


def set_info(session):
    session.info["tenant"] = "north"


def set_schema_map(session):
    session.connection(execution_options={"schema_translate_map": {"tenant": "north"}})


def read_setting(session):
    return session.scalar(sa.text("SELECT current_setting('app.tenant', true)"))


def read_schema_map(session):
    return session.connection().get_execution_options().get("schema_translate_map", {}).get("tenant")


def add_listener(session):
    sa.event.listen(session, "before_attach", lambda _, post: setattr(post, "title", "north"))


# How a caller selects its tenant, and how a handler finds it.
WAYS = {
    "info": (set_info, lambda session: session.info.get("tenant")),
    "attribute": (lambda session: setattr(session, "tenant", "north"), lambda session: vars(session).get("tenant")),
    "listener": (add_listener, lambda session: None),
    "setting": (lambda session: session.execute(SET_TENANT), read_setting),
    "schema map": (set_schema_map, read_schema_map),
}


@pytest.fixture(params=WAYS)
def select_tenant(request, shop):
    select, find = WAYS[request.param]
    use(shop).handle(lambda session, message: session.add(Post(title=find(session) or "nobody")))
    return lambda: select(db.session())


def test_a_view_keeps_its_tenant(shop, select_tenant):
    with flask_shop.app.test_request_context():
        select_tenant()
        assert shop.deliver(db.session) == "PROCESSED"
    assert shop.committed() == (["north"], 1)


def test_a_job_that_would_lose_its_tenant_gets_advice_that_works(shop, select_tenant):
    with flask_shop.app.app_context():
        select_tenant()
        with pytest.raises(shop.package.AtomicityError, match=ADVICE) as raised:
            shop.deliver(db.session)
        assert raised.value.misconfigured
        assert shop.committed() == ([], 0)
        with flask_shop.app.app_context():
            assert shop.deliver(db.session, "without") == "PROCESSED"
        assert shop.deliver(db.session()) == "PROCESSED"
    assert shop.committed() == (["nobody", "north"], 2)


def test_the_generated_route_keeps_the_tenant_for_a_retry_too(shop):
    spec = NAMED_APPLICATION.replace("rabbitmq, client: pika, lock_duration: 5m", "webhook, client: flask")
    use(shop, spec.replace("{batch: each}", "{}"))
    seen = []

    @flask_shop.app.before_request
    def authenticate():
        db.session.execute(db.select(1))
        g.tenant = db.session.info["tenant"] = request.host

    def handle(session, message):
        seen.append((g.get("tenant"), session.info.get("tenant")))
        publish_tenant(session, message)
        if len(seen) == 1:
            raise ValueError("the first attempt fails")

    shop.handle(handle)
    shop.handle(lambda message, claim: seen.append((g.get("tenant"), db.session.info.get("tenant"))), "email")
    flask_shop.app.register_blueprint(module(shop.package, "transport").webhooks(verify=lambda request: True))
    post = flask_shop.app.test_client().post
    paths = ["publish"] * 3 + ["email"] * 2
    statuses = [post(f"http://north.test/{path}", json={"message_id": "1"}).status_code for path in paths]
    assert statuses == [503, 204, 204, 204, 204]
    assert seen == [("north.test", "north.test")] * 3
    assert shop.committed() == (["north.test"], 2)


def test_each_delivery_of_a_job_has_its_own_g(shop):
    use(shop).handle(lambda session, message: session.add(Post(title=g.setdefault("tenant", message["title"]))))
    with flask_shop.app.app_context():
        assert [shop.deliver(db.session, tenant) for tenant in ("north", "south")] == ["PROCESSED"] * 2
    assert shop.committed() == (["north", "south"], 2)


def test_a_jobs_own_notes_locks_and_timeouts_are_no_tenant(shop):
    use(shop)
    with flask_shop.app.app_context():
        db.session.info["progress"] = 1
        db.session.execute(sa.text("SET LOCAL statement_timeout = '1min'"))
        db.session.execute(sa.text("SELECT pg_try_advisory_xact_lock(1)"))
        db.session.add(Post(title="job"))
        db.session.flush()
        assert [shop.deliver(db.session) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
        db.session.commit()
    assert shop.committed() == (["hello", "job"], 1)


@pytest.mark.parametrize(
    "statement",
    [
        "SELECT pg_catalog.set_config('app.tenant', 'north', true)",
        "SELECT current_setting('app.tenant', true), set_config('app.tenant', 'north', true)",
    ],
)
def test_a_jobs_statement_that_only_starts_harmlessly_is_a_tenant(shop, statement):
    use(shop)
    with flask_shop.app.app_context():
        db.session.execute(sa.text(statement))
        with pytest.raises(shop.package.AtomicityError, match=ADVICE):
            shop.deliver(db.session)
    assert shop.committed() == ([], 0)


@contextmanager
def listening(target, name, listener):
    sa.event.listen(target, name, listener)
    try:
        yield
    finally:
        sa.event.remove(target, name, listener)


def test_a_listener_that_selects_the_tenant_in_every_session_is_enough(shop):
    use(shop).handle(lambda session, message: session.add(Post(title=read_setting(session))))
    selecting = listening(db.session, "after_begin", lambda *arguments: arguments[2].execute(SET_TENANT))
    with selecting, flask_shop.app.app_context():
        assert read_setting(db.session) == "north"
        assert shop.deliver(db.session) == "PROCESSED"
    assert shop.committed() == (["north"], 1)


def test_a_tenant_that_only_the_last_flush_reads_is_missed_before_the_commit(shop):
    use(shop)
    with listening(Post, "before_insert", lambda *_: db.session.info.get("tenant")), flask_shop.app.app_context():
        set_info(db.session)
        with pytest.raises(shop.package.AtomicityError, match=ADVICE):
            shop.deliver(db.session)
    assert shop.committed() == ([], 0)


def test_a_handler_cannot_hide_the_missing_tenant(shop):
    def handle(session, message):
        with suppress(shop.package.AtomicityError):
            session.scalar(db.select(Post).filter_by(title=session.info.get("tenant")))

    use(shop).handle(handle)
    with flask_shop.app.app_context():
        set_info(db.session)
        with pytest.raises(shop.package.AtomicityError, match=ADVICE):
            shop.deliver(db.session)
    assert shop.committed() == ([], 0)


def test_a_jobs_batch_raises_unless_the_context_selects_the_tenant(shop):
    @contextmanager
    def select_tenant():
        set_info(db.session)
        yield

    def deliver_batch():
        shop.handle(publish_tenant)
        with flask_shop.app.app_context():
            set_info(db.session)
            shop.package.consume_publish_batch(db.session, [(shop.package.MessageKey(message_id="1"), {})])

    with pytest.raises(use(shop).package.AtomicityError, match=r"select the tenant in `app\.context`"):
        deliver_batch()
    assert shop.committed() == ([], 0)
    shop.monkeypatch.setattr(flask_shop, "context", select_tenant)
    use(shop, NAMED_APPLICATION.replace("  flask:", f"  context: {flask_shop.__name__}:context\n  flask:"))
    deliver_batch()
    assert shop.committed() == (["north"], 1)
