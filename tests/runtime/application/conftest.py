"""The Flask application with its inbox, on each database."""

import sys
from importlib import import_module

import pytest
import sqlalchemy as sa

from tests.conftest import missing
from tests.runtime.application import flask_shop
from tests.runtime.application.flask_shop import Post, db
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer

on_postgresql = pytest.mark.parametrize("engine", ["postgresql"], indirect=True)


def module(package, name):
    return import_module(f"{package.__name__}.{name}")


def publish(session, message):
    db.session.add(Post(title=message["title"]))


class Shop:
    def __init__(self, engine, monkeypatch):
        self.engine = engine
        self.package = generated(flask_shop.SPEC)
        self.monkeypatch = monkeypatch
        self.handle(publish)

    def handle(self, handler, consumer="publish"):
        self.monkeypatch.setattr(module(self.package, f"handlers.{consumer}"), "handle", handler)

    def deliver(self, sessions=None, title="hello", consumer="publish"):
        consume = getattr(self.package, f"consume_{consumer}")
        key = self.package.MessageKey(message_id=title)
        return consume(sessions or self.package.app_sessions, key, {"title": title}).outcome.name

    def committed(self):
        """Return the posts' titles and the number of markers."""
        with self.engine.connect() as connection:
            markers = connection.scalar(sa.select(sa.func.count()).select_from(self.package.Marker))
            return sorted(connection.scalars(sa.select(Post.title))), markers


@pytest.fixture(scope="module", params=["sqlite", "postgresql", "mariadb"])
def engine(request, tmp_path_factory):
    try:
        with database(request.param, generated(flask_shop.SPEC), tmp_path_factory.mktemp("shop"), "wal") as engine:
            db.metadata.create_all(engine)
            yield engine
    except NoServer as error:
        missing(str(error))


@pytest.fixture
def shop(engine, monkeypatch):
    app = flask_shop.create_app(engine.url)
    monkeypatch.setattr(flask_shop, "app", app)
    shop = Shop(engine, monkeypatch)
    yield shop
    with app.app_context():
        for table in (Post.__table__, *shop.package.Marker.metadata.sorted_tables):
            db.session.execute(table.delete())
        db.session.commit()
        db.engine.dispose()


@pytest.fixture(autouse=True)
def reset_celery():
    """Creating a Celery worker makes `result.get()` raise in the whole process, which would fail later tests."""
    yield
    if state := sys.modules.get("celery._state"):
        state._set_task_join_will_block(False)
