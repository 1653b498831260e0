"""Deliveries, commands and startup checks with Flask-SQLAlchemy's scoped session."""

import logging
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy.orm import sessionmaker

from inboxgen.runtime.application.flask_context import FlaskApplication
from inboxgen.runtime.claims.errors import AtomicityError
from inboxgen.runtime.worker.logs import configure_logging
from tests.generator.repository.applications import repository
from tests.runtime.application import flask_shop
from tests.runtime.application.conftest import module, on_postgresql, publish
from tests.runtime.application.flask_shop import NAMED_APPLICATION, Post, db
from tests.support.generated import generated
from tests.support.stand_ins.aws_lambda import event_of
from tests.support.stand_ins.sqs import Stored


def command(shop, *arguments):
    shop.monkeypatch.setattr(sys, "argv", ["inbox", *arguments])
    return module(shop.package, "__main__").main()


def test_db_session_commits_with_the_marker_in_any_thread(shop):
    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(shop.deliver).result() == "PROCESSED"
    assert shop.deliver(db.session) == "DUPLICATE"
    assert shop.committed() == (["hello"], 1)


@on_postgresql
def test_a_request_keeps_its_own_session(shop):
    with flask_shop.app.app_context():
        db.session.add(Post(title="request"))
        assert shop.deliver() == "PROCESSED"
        assert shop.committed() == (["hello"], 1)
        db.session.commit()
    assert shop.committed() == (["hello", "request"], 1)


def test_db_session_is_rejected_with_another_factory(shop):
    with pytest.raises(shop.package.AtomicityError, match="uncommitted writes in another session"):
        shop.deliver(sessionmaker(shop.engine))
    assert shop.committed() == ([], 0)


@on_postgresql
def test_the_context_cannot_suppress_a_failure(shop):
    shop.handle(lambda session, message: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        shop.deliver()


@on_postgresql
def test_an_external_handler_may_leave_db_session_open(shop):
    shop.handle(lambda message, claim: db.session.add(Post(title="unused")), "email")
    assert [shop.deliver(consumer="email") for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
    assert shop.committed() == ([], 1)


@on_postgresql
@pytest.mark.parametrize("arguments", ["stats", "sweep", "probe --live"])
def test_commands_use_the_application_instead_of_database_url(shop, monkeypatch, arguments):
    monkeypatch.setenv("PGOPTIONS", "-c lock_timeout=30s")  # the probe requires one
    monkeypatch.setenv("DATABASE_URL", "not a URL")
    assert command(shop, *arguments.split()) == 0


@on_postgresql
def test_replay_with_a_url_redirects_db_session(shop, monkeypatch):
    package = shop.package
    error = package.PermanentFailure()
    package.record_failure(
        package.app_sessions, "publish", package.MessageKey(message_id="a"), b'{"title": "a"}', {}, error
    )
    monkeypatch.setattr(flask_shop, "app", flask_shop.create_app("sqlite://"))
    url = shop.engine.url.render_as_string(hide_password=False)
    assert command(shop, "dead-letters", "replay", "--all", "--url", url) == 0
    assert shop.committed() == (["a"], 1)


@pytest.mark.parametrize("application_handlers", [0, 1])
def test_worker_logs_each_record_once(monkeypatch, capsys, caplog, application_handlers):
    package = generated(flask_shop.SPEC)
    logger = logging.getLogger(package.__name__)
    with caplog.at_level(logging.INFO), monkeypatch.context() as patch:
        patch.setattr(logging.root, "handlers", [])
        patch.setattr(logger, "handlers", [logging.StreamHandler()] * application_handlers)
        configure_logging(module(package, "operations.run").COMMAND.log)
        logger.info("processed")
    assert capsys.readouterr().err.count("processed") == 1


async def coroutine_handler(session, message):
    pass


@on_postgresql
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("email", "still the generated skeleton"),
        ("publish", "is a coroutine function"),
        ("publish --sessions tests.runtime.application.flask_shop:db.sesion", "cannot import --sessions"),
        ("publish --sessions tests.runtime.application.flask_shop:SPEC", "is not a session factory"),
        ("publish --sessions tests.runtime.application.flask_shop:create_app", "cannot open a session: TypeError"),
    ],
)
def test_a_wiring_mistake_stops_the_worker(shop, capsys, arguments, expected):
    shop.handle(coroutine_handler)
    assert command(shop, "run", *arguments.split(), "--broker", "unused") == 2
    [line] = capsys.readouterr().err.splitlines()
    assert expected in line


@on_postgresql
def test_a_context_of_the_main_thread_does_not_pass_the_check(shop):
    package = generated("inbox: bare\ndialects: [postgresql]\nconsumers: [publish]\napp: {}\n")
    with flask_shop.app.app_context(), pytest.raises(package.AtomicityError, match=r"outside of app.*`app\.context`"):
        module(package, "wiring").check_wiring(db.session)


@on_postgresql
def test_lambda_handler_checks_and_uses_the_application(shop):
    spec = flask_shop.SPEC.replace("rabbitmq, client: pika", "sqs, client: lambda")
    shop.package = generated(spec + "producer: {key: {message_id: body.title}}\n")
    handler = module(shop.package, "transport").sqs_handler("publish")
    messages = [Stored(f'{{"title": "{title}"}}', {}, None, receives=1).response() for title in "aba"]
    event = event_of(messages, "posts")
    with pytest.raises(shop.package.AtomicityError, match="skeleton"):
        handler(event, None)
    shop.handle(publish)
    assert handler(event, None) == {"batchItemFailures": []}
    assert shop.committed() == (["a", "b"], 2)


@on_postgresql
def test_the_named_application_serves_a_worker_and_a_job(shop):
    shop.package = generated(NAMED_APPLICATION)
    shop.handle(publish)
    module(shop.package, "wiring").check_wiring(consumers=["publish"])
    assert shop.deliver(title="worker") == "PROCESSED"
    with flask_shop.app.app_context():
        db.session.add(Post(title="never committed"))
        assert shop.deliver(title="job") == "PROCESSED"
    assert shop.committed() == (["job", "worker"], 2)


@on_postgresql
def test_a_test_application_replaces_the_named_one(shop, tmp_path):
    shop.package = generated(NAMED_APPLICATION)
    shop.handle(publish)
    with flask_shop.create_app(f"sqlite:///{tmp_path}/test.db").app_context():
        db.create_all()
        shop.package.Marker.metadata.create_all(db.engine)
        assert [shop.deliver(), shop.deliver(db.session)] == ["PROCESSED", "DUPLICATE"]
        assert db.session.scalars(db.select(Post.title)).all() == ["hello"]
        db.engine.dispose()
    assert shop.committed() == ([], 0)


@on_postgresql
def test_a_factory_is_called_once_for_all_threads(shop):
    calls = []

    def create_app(name, *, debug):
        calls.append((name, debug))
        return flask_shop.app

    shop.monkeypatch.setattr(flask_shop, "create_app", create_app)
    shop.package = generated(NAMED_APPLICATION.replace(":app", ":create_app('a.in.b', debug=False)"))
    shop.handle(publish)
    with ThreadPoolExecutor(2) as pool:
        assert list(pool.map(lambda title: shop.deliver(title=title), "ab")) == ["PROCESSED"] * 2
    assert shop.committed() == (["a", "b"], 2)
    assert calls == [("a.in.b", False)]


@pytest.mark.parametrize(
    ("name", "problem"),
    [
        ("create_app", "raised TypeError: .*'url'.*To pass arguments"),
        ("SPEC", "must be a Flask application or a factory, got str"),
        ("SPEC.strip", "must return a Flask application, got str"),
        ("app()", "Remove the parentheses"),
        ("recursive", "uses the inbox while it creates the application"),
    ],
)
def test_an_unusable_factory_is_reported(monkeypatch, name, problem):
    application = FlaskApplication(f"{flask_shop.__name__}:{name}")
    monkeypatch.setattr(flask_shop, "recursive", application, raising=False)
    for _ in range(2):
        with pytest.raises(AtomicityError, match=problem):
            application()


@pytest.mark.parametrize("call", ["(name)", "(1)(2)", "(**{})", "(,)", "({[]})", "() or f()"])
def test_a_factory_takes_only_literals(tmp_path, call):
    answer = repository(tmp_path, {}).new(NAMED_APPLICATION.replace(":app", f":create_app{call}"))
    assert answer.code == 2
    assert "whose arguments are Python literals" in answer.output


def test_the_requests_own_session_brings_its_context(shop):
    shop.package = generated(NAMED_APPLICATION)
    shop.handle(publish)
    with flask_shop.app.app_context():
        db.session.add(post := Post(title="request"))
        assert shop.deliver(db.session()) == "PROCESSED"
        assert post in db.session
    assert shop.committed() == (["hello", "request"], 1)
