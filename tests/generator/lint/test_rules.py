"""Each rule reports the marked lines, and not the similar safe code next to them."""

from textwrap import dedent, indent

import pytest

from inboxgen.diagnostics.explain import explain
from tests.generator.lint.conftest import HANDLER, SPEC
from tests.support.pages import blocks

IMPORTS = """
import asyncio, smtplib, sqlite3, threading, uuid
import backoff, boto3, httpx, httpx2, requests, stripe, tenacity
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from sqlalchemy import create_engine, delete, insert, select, text, update
from sqlalchemy.exc import IntegrityError, NoResultFound, OperationalError
from sqlalchemy.orm import Session, sessionmaker
from orders_inbox.models import Marker
from shop.db import db, engine, factory, reporting, scoped
"""
EXTERNAL = "consumers: {credit: {effect: external, lease: 1m}}\nbroker: {kind: rabbitmq, lock_duration: 30m}\n"
RETRIED = EXTERNAL.replace("lease:", "on_unknown: retry, idempotency_window: 24h, lease:")

BODIES = {
    "other sessions": """
        with factory() as other:
            other.execute(select(Order).with_for_update())
            other.execute(text("SELECT replace (name, 'a', '; DELETE FROM x') FROM orders FOR UPDATE NOWAIT"))
            other.add(Order())  # L101
            other.commit()
        with Session(engine) as other:
            other.get(Order, 1).paid = True
            other.commit()  # L101
        with engine.begin() as connection:
            connection.execute(update(Order).values(paid=True))  # L101
        session.get_bind().connect().execute(text(f"DELETE FROM {name}"))  # L101
        sqlite3.connect("shop.db").cursor().execute("insert into orders values (1)")  # L101
        sqlite3.connect(":memory:").execute("insert into scratch values (1)")
        Session(bind=session.connection()).add(Order())
        session.connection().execute(insert(Order))
    """,
    "factory with binds": """
        routed = sessionmaker(binds={Base: engine, Marker: engine})
        connection = session.connection(bind_arguments={"mapper": Marker})
        with routed(bind=connection, join_transaction_mode="create_savepoint") as inner:
            inner.get(Order, 1).paid = True
            inner.commit()  # L101
        routed(bind=connection).add(Order())  # L101
        with Session(connection, join_transaction_mode="create_savepoint") as inner:
            inner.add(Order())
            inner.commit()
    """,
    "session scope": """
        @contextmanager
        def scope():
            other = factory()
            yield other
            other.commit()
        with scope() as reader:
            reader.get(Order, 1)
        with scope() as writer:
            writer.query(Order).filter_by(id=1).delete()  # L101
    """,
    "session from a generator": """
        def get_db():
            other = factory()
            yield other
            other.close()
        next(get_db()).get(Order, 1)
        next(get_db()).add(Order())  # L101
        next(session.query(Order)).delete()
    """,
    "transaction control": """
        alias = session
        await alias.commit()  # L102
        session.connection().rollback()  # L102
        session.connection().connection.driver_connection.commit()  # L102
        session.execute(text("COMMIT"))  # L102
        await session.run_sync(lambda inner: inner.close())  # L102
        session.execute(text("ROLLBACK TO SAVEPOINT mine"))
        session.begin_nested().commit()
        session.execute(select(Order)).close()
        session.connection().connection.cursor().close()
        message.commit()  # unread
    """,
    "with statements": """
        with session:  # L102
            pass
        async with session.begin():  # L102
            pass
        with session.connection() as connection:  # L102
            pass
        with session.begin_nested(), session.no_autoflush, session.connection().connection.cursor():
            pass
        with factory() as other, other.begin():
            pass
        @contextmanager
        def borrowed(given):
            yield given
        with nullcontext(session), borrowed(session) if message.flag else nullcontext(session) as same:
            same.commit()  # L102
    """,
    "context manager classes": """
        class Work:
            def __init__(self, given, commits=True):
                self.session = given
                self.commits = commits
            def __enter__(self):
                return self.session
            def __exit__(self, *error):
                if self.commits:
                    self.session.commit()  # L102
            async def __aexit__(self, *error):
                await self.session.commit()
        with Work(session) as entered:
            entered.rollback()  # L102
        class Scope:
            async def __aenter__(self):
                self.session = factory()
                return self
            async def __aexit__(self, *error):
                await self.session.commit()
        async with Scope() as reader:
            reader.session.get(Order, 1)
        async with Scope() as writer:
            writer.session.add(Order())  # L101
    """,
    "factory that is assigned at startup": """
        class Connected:
            def __init__(self):
                self.engine = None
            def connect(self, url):
                self.engine = create_engine(url)
                self.open = sessionmaker(self.engine)
                self.cache = {}
        class Database(Connected): ...
        database = Database()
        database.open().add(Order())  # L101
        database.open().get(Order, 1)
        database.engine.connect().execute(insert(Order))  # L101
        database.cache.add(Order())
    """,
    "Celery's retry": """
        try:
            session.flush()
        except IntegrityError as error:
            task.retry(exc=error)
        try:
            session.flush()
        except IntegrityError:
            return task.retry(throw=True)
        try:
            session.flush()
        except IntegrityError:
            task.retry()
            return
        try:
            session.flush()
        except IntegrityError:
            raise task.retry(throw=False)
        try:
            session.flush()
        except IntegrityError:  # L104
            task.retry(throw=False)
        try:
            session.flush()
        except IntegrityError:  # L104
            return
    """,
    "constant arguments": """
        def save(given=None, commit=True):
            if given is None:
                given = factory()
            (given or factory()).add(Order())
            if not commit:
                return
            given.commit()
        def store(commit=True):
            if commit:
                session.commit()  # L102
        save(session, commit=False)
        store()
    """,
    "retry loops": """
        for attempt in range(3):  # L103
            try:
                session.flush()
                break
            except OperationalError:
                if attempt == 2:
                    raise
        for attempt in tenacity.Retrying():  # L103
            with attempt:
                session.add(Order())
        while True:
            try:
                with session.begin_nested():
                    session.flush()
                break
            except IntegrityError:
                continue
    """,
    "retry decorators": """
        @tenacity.retry  # L103
        def save():
            session.flush()
        @backoff.on_exception(backoff.expo, httpx.HTTPError)
        def fetch():
            httpx.get(session.get(Order, 1).url)
        save()
        fetch()
    """,
    "swallowed errors": """
        for line in message.lines:
            try:
                session.execute(insert(Order))
            except (KeyError, IntegrityError):  # L104
                continue
        with session.begin_nested(), suppress(Exception):  # L104
            session.flush()
        with suppress(IntegrityError), session.begin_nested():
            session.flush()
        try:
            session.query(Order).one()
        except NoResultFound:
            pass
        except Exception as error:
            raise ValueError from error
        savepoint = session.begin_nested()
        try:
            session.flush()
        except IntegrityError:
            savepoint.rollback()
        order = session.query(Order).first()
        with suppress(Exception):
            order.details.get("note")
            session.add(Order(total=int(message.total)))
    """,
    "external effects": """
        requests.post(url).raise_for_status()  # L105
        requests.get(url).json().delete()
        async with httpx.AsyncClient() as client:
            await client.request("PUT", url)  # L105
            await client.request("GET", url)
        httpx2.Client().post(url)  # L105
        httpx2.get(url)
        await asyncio.to_thread(requests.post, url)  # L105
        smtplib.SMTP().send_message(mail)  # L105
        boto3.client("sns").publish(Message="paid")  # L105
        stripe.Refund.create()  # L105
        stripe.Refund.retrieve(1)
        stripe.Refund.create(idempotency_key=message.id)
        httpx.post(url, headers={"Idempotency-Key": str(uuid.uuid4())})  # L105
        threading.Thread(target=lambda: httpx.post(url)).start()  # L105
        ThreadPoolExecutor().submit(httpx.post, url)  # L105
        @celery.task
        def notify(): ...
        notify.delay()  # L105
        session.get(Article, 1).publish()  # unread
        session.get(Flight, 1).delay()  # unread
    """,
    "threads and tasks": """
        threading.Thread(target=work, args=(session,)).start()  # L107
        threading.Thread(target=work, args=(session.get(Order, 1).id,)).start()
        with ThreadPoolExecutor() as pool:
            pool.submit(lambda: work(session))  # L107
            pool.map(partial(work, session), message.lines)  # L107
            pool.submit(work, load(session))
        asyncio.create_task(work(session))  # L107
        jobs = [work(session, line) for line in message.lines]
        await asyncio.gather(*jobs)  # L107
        await asyncio.gather(session.get(Order, 1), work(session))  # L107
        await asyncio.gather(work(session), fetch())
    """,
    "one awaited task": """
        task = asyncio.create_task(work(session))
        await asyncio.wait_for(task, 1)
    """,
    "inbox table": """
        session.add_all([Marker()])  # L108
        session.execute(delete(Marker).where(Marker.id == 1))  # L108
        session.query(Marker).delete()  # L108
        session.delete(session.get(Marker, 1))  # L108
        session.execute(text('UPDATE main."inbox" SET consumer = 1'))  # L108
        session.execute(text("INSERT INTO inbox_log SELECT * FROM inbox"))
        session.execute(delete(Order).where(Order.id.in_(select(Marker.id))))
        session.add(Order(seen=session.get(Marker, 1).received_at))
    """,
    "ignore comments": """
        session.commit()  # inboxgen: ignore[L105, W121, W125, L102] a reason
        # inboxgen: ignore[L102]
        session.commit()
        session.commit()  # inboxgen: ignore[L101]  # L102
        requests.post("# inboxgen: ignore[L105]")  # L105
        requests.post(
            url,
        )  # inboxgen: ignore[L105]
        def notify():
            requests.post(url)
        notify()  # inboxgen: ignore[L105]
    """,
}


def check(project, body, settings="consumers: [credit]\n"):
    parameters = "message, claim" if "external" in settings else "session, message"
    project.write("orders.yaml", SPEC + "api: async\n" + settings)
    project.write(HANDLER, f"{IMPORTS}async def handle({parameters}):\n{indent(dedent(body), '    ')}")
    project.assert_marked_lines_are_reported("orders.yaml")


@pytest.mark.parametrize("name", BODIES)
def test_transactional_handler(project, name):
    check(project, BODIES[name])


def test_each_external_request_needs_the_key(project):
    body = """
        stripe.Charge.create(idempotency_key=f"{claim.idempotency_key}-charge")
        httpx.post(url, timeout=claim.remaining())  # L106
        headers = {}
        headers["Idempotency-Key"] = claim.idempotency_key
        httpx.post(url, headers=headers)
        httpx.post(url, headers=headers_for(claim))
        client = requests.Session()
        client.headers.update(headers)
        client.post(url)
        def send(**options):
            httpx.post(url, **options)
        send(headers=headers)
        charge = stripe.Charge.create(idempotency_key=claim.idempotency_key)
        stripe.Refund.create(charge=charge.id)  # L106
        smtplib.SMTP().send_message(mail)
    """
    check(project, body, EXTERNAL)


def test_retried_effect_needs_the_key_with_any_library(project):
    check(project, "smtplib.SMTP().send_message(mail)  # L106", RETRIED)
    check(project, "gateway.charge(claim.idempotency_key)", RETRIED)
    project.write(HANDLER, "async def handle(message, claim):  # L106\n    gateway.charge(claim.remaining())")
    project.assert_marked_lines_are_reported("orders.yaml")


@pytest.mark.parametrize(
    ("setting", "name"), [("db.session", "db.session"), ("scoped", "scoped()"), ("current", "scoped")]
)
def test_only_the_scoped_session_in_the_spec_is_the_handlers(project, setting, name):
    body = f"{name}.add(Order())\n{name}.commit()  # L102\nreporting.add(Order())  # L101\nfactory().add(1)  # L101"
    check(project, body, f"consumers: [credit]\napp: {{sessions: 'shop.db:{setting}'}}\n")


def test_scoped_session_is_allowed_if_the_application_may_pass_it(project):
    check(project, "db.session.add(Order())")
    check(project, "db.session.add(Order())  # L101", "consumers: [credit]\napp: {sessions: 'shop.db:factory'}\n")


@pytest.mark.parametrize("setting", ["", "app: {sessions: 'shop.extension:db.session'}\n"])
def test_subclass_of_flask_sqlalchemy_has_a_scoped_session(project, setting):
    extension = """
        import flask_sqlalchemy

        class Database(flask_sqlalchemy.SQLAlchemy): ...

        db = Database()
    """
    project.write("shop/extension.py", extension)
    body = "from shop.extension import db\ndb.session.add(Order())\ndb.session.commit()  # L102"
    check(project, body, "consumers: [credit]\n" + setting)


def test_calls_are_followed_through_imports_and_classes(project):
    service = """
        from shop import *

        class Repository:
            def __init__(self, session):
                self.session = session

            @classmethod
            def using(cls, session):
                return cls(session)

            def save(self):
                self.save()
                self.session.commit()  # L102

            def unused(self):
                self.session.commit()

        class Orders(Repository): ...

        def pay(unit, event):
            Orders.using(unit).save()
    """
    project.write("shop/service.py", service)
    project.write("shop/__init__.py", "from .service import *")
    project.write("orders_inbox/handlers/credit/__init__.py", "from shop import pay as handle")
    project.assert_marked_lines_are_reported("orders.yaml")


def test_only_the_block_is_checked_in_the_callers_transaction(project):
    code = """
        from orders_inbox import deduplicate_credit as once

        @tenacity.retry
        def receive(key):
            try:
                with factory() as session, once(session, key) as is_new:
                    if is_new:
                        session.execute(insert(Order))
                        factory().add(Order())  # L101
                        db.session.add(Order())  # L101
                        requests.post(url)  # L105
                session.commit()
            except OperationalError:
                session.rollback()
            requests.post(url)

        class Receiver:
            async def receive(self, key):
                async with once(key=key, session=self.session):  # L109
                    await self.session.commit()  # L102

        with once(scoped(), key):  # L109
            scoped.add(Order())
            scoped.commit()  # L102
    """
    project.write("orders.yaml", SPEC + "consumers: [credit]\ntransaction: caller\n")
    project.write("shop/receiver.py", IMPORTS + dedent(code))
    project.assert_marked_lines_are_reported("orders.yaml")
    project.assert_marked_lines_are_reported("shop")


@pytest.mark.parametrize("dialect", ["postgresql", "mysql"])
def test_block_must_not_catch_a_statement_error_on_any_database(project, dialect):
    code = """
        import orders_inbox

        def receive(session, key):
            with orders_inbox.deduplicate_credit(session, key) as is_new:
                if not is_new:
                    return
                with suppress(IntegrityError):  # L104
                    session.execute(insert(Order))
                with suppress(IntegrityError):  # L104
                    session.flush()
    """
    project.write("orders.yaml", SPEC.replace("sqlite", dialect) + "consumers: [credit]\ntransaction: caller\n")
    project.write("shop/receiver.py", IMPORTS + dedent(code))
    project.assert_marked_lines_are_reported("orders.yaml")


def test_block_must_test_its_result_before_it_writes(project):
    code = """
        from orders_inbox import after_commit, deduplicate_credit as once

        def credit(session):
            session.get(Account, 1).balance += 1

        def receive(self, session, key):
            with once(session, key) as is_new:  # L109
                credit(session)
            with once(session, key) as is_new:  # L109
                session.get(Account, 1).paid = True
                if is_new:
                    notify()
            with once(session, key) as is_new:  # L109
                after_commit(session, notify)
                if is_new:
                    credit(session)
            with session.begin(), once(session, key):  # L109
                Session(session.connection(), join_transaction_mode="create_savepoint").add(Order())
            with once(session, key):  # inboxgen: ignore[L109]
                session.add(Order())
            with once(session, key) as is_new:
                self.order = session.get(Order, 1)
                session.autoflush = False
                if is_new:
                    session.add(Order())
                else:
                    session.add(Duplicate())
            with once(session, key) as self.is_new:
                self.is_new and session.add(Order())
            with once(session, key) as is_new:
                session.add(Order())
                if not is_new:
                    raise AlreadyDone
            def save():
                if is_new:
                    session.add(Order())
            with once(session, key) as is_new:
                save()

        def never_tested(session, key, account: Account):
            with once(session, key):  # L109
                session.get(Account, 7).credits.append(Credit())
            with once(session, key) as is_new:  # L109
                account.balance += 10
            with once(session, key):
                pass
    """
    project.write("orders.yaml", SPEC + "consumers: [credit]\ntransaction: caller\n")
    project.write("shop/receiver.py", IMPORTS + dedent(code))
    project.assert_marked_lines_are_reported("orders.yaml")


def test_existing_task_may_leave_the_session_that_it_opened(project):
    code = """
        class Work:
            def __enter__(self):
                self.session = factory()
                return self

            def __exit__(self, *error):
                self.session.commit()

        def task():
            with factory() as session, session.begin(), Work():
                with Session(session.connection(), join_transaction_mode="create_savepoint") as inner:
                    inner.commit()
                session.commit()  # L102
            with scoped() as session:  # L102
                pass
    """
    project.write("shop/tasks.py", IMPORTS + dedent(code))
    project.assert_marked_lines_are_reported("shop/tasks.py", "--handler", "task")


SERVICE_CALLERS = {
    "sync": """
        def handle(session, message):
            with service_session(session) as inner:
                credit_account(inner, message)
                session.commit()  # L102
    """,
    "async": """
        async def handle(session, message):
            async with service_session(session, factory) as inner:
                await credit_account(inner, message)
    """,
    "scoped": """
        def handle(session, message):
            with service_session(session, db.session):
                publish_post(message)
    """,
    "own context manager": """
        @contextmanager
        def committing_services(session):
            with Session(session.connection(), join_transaction_mode="create_savepoint") as inner:
                db.session.registry.set(inner)
                yield

        def handle(session, message):
            with committing_services(session):
                publish_post(message)
    """,
}


@pytest.mark.parametrize("variant", SERVICE_CALLERS)
def test_a_service_may_commit_its_own_session(project, variant):
    services = """
        from orders_inbox import after_commit, service_session

        def credit_account(given, message):
            try:
                given.execute(insert(Order))
                given.commit()
            except IntegrityError:
                given.rollback()
            requests.post(url)  # L105
            after_commit(given, lambda: requests.post(url))
            after_commit(given, partial(requests.post, url))
            given.execute(delete(Marker))  # L108

        def publish_post(message):
            credit_account(db.session, message)
    """
    project.write(HANDLER, IMPORTS + dedent(services) + dedent(SERVICE_CALLERS[variant]))
    project.assert_marked_lines_are_reported("orders.yaml")


@pytest.mark.parametrize("code", [f"L10{number}" for number in range(1, 10)])
def test_explain_page_shows_a_violation_and_its_fix(project, code):
    wrong, right = blocks(explain(code))
    assert f"# {code}" in wrong.text
    for block in (wrong, right):
        project.write("shop/example.py", IMPORTS + block.text)
        project.assert_marked_lines_are_reported("shop/example.py")
