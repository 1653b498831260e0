from contextlib import ExitStack
from threading import Thread

import pytest
from sqlalchemy import create_engine
from sqlalchemy.pool import NullPool

from tests.runtime.webhooks.batches import Server
from tests.support.command_line import caller
from tests.support.databases import database
from tests.support.generated import generated


@pytest.fixture(params=["fastapi-async", "fastapi-sync", "flask-sync"])
def framework(request):
    return request.param


@pytest.fixture
def deploy(tmp_path):
    """A function that takes spec lines and a framework, and returns a `Site` on SQLite."""
    sites = pytest.importorskip("tests.runtime.webhooks.sites")
    with ExitStack() as stack:

        def create(spec, framework="fastapi-async", legacy=(), options=""):
            package = sites.package_for(spec, framework, legacy, options)
            return sites.Site(package, stack.enter_context(package.sessions(tmp_path)), tmp_path / "inbox.db")

        yield create


@pytest.fixture
def serve_locally(monkeypatch):
    """A function that runs an `HTTPServer` until the test ends, and returns it."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with ExitStack() as stack:

        def serve(server):
            stack.enter_context(server)
            Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
            stack.callback(server.shutdown)
            return server

        yield serve


@pytest.fixture
def sns(serve_locally):
    return serve_locally(pytest.importorskip("tests.runtime.webhooks.certificates").Sns())


@pytest.fixture
def certificates(serve_locally):
    return serve_locally(pytest.importorskip("tests.runtime.webhooks.certificates").Google())


@pytest.fixture
def on():
    return "sqlite"


@pytest.fixture
def start(on, tmp_path, monkeypatch, capsys):
    with ExitStack() as stack:

        def start(spec, kind=Server):
            url = stack.enter_context(database(on, generated(spec), tmp_path, "wal")).url
            if on == "sqlite":
                # Simultaneous requests queue for the one write lock, on a busy machine for more than the default
                # 5 seconds. The option is in the URL, so that the engines of an async package have it too.
                url = url.update_query_dict({"timeout": "60"})
            return kind(spec, create_engine(url, poolclass=NullPool), caller(monkeypatch, capsys))

        yield start
