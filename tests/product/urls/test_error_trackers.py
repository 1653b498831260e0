"""Sentry's `attach_stacktrace` sends the variables of each frame that leads to a log record."""

import socket

import pytest

pytest.importorskip("aio_pika")

from tests.product.urls.programs import run
from tests.product.urls.rabbitmq import COMMANDS, SPEC
from tests.support.repositories import Repository

TRACKED = """\
import logging
import runpy
import signal
import sys
import traceback


class Tracker(logging.Handler):
    def emit(self, record):
        for frame, _ in traceback.walk_stack(sys._getframe(1)):
            if not frame.f_globals["__name__"].startswith(("tests", "multiprocessing")):
                print("frame", frame.f_code.co_name, frame.f_locals)
        signal.raise_signal(signal.SIGTERM)  # Stop waiting for the server.


logging.getLogger("orders_inbox").addHandler(Tracker(logging.WARNING))
runpy.run_module("orders_inbox", run_name="__main__")
"""


@pytest.fixture(scope="module", params=[("sync", "pika"), ("async", "faststream")], ids=["sync", "async"])
def tree(request, tmp_path_factory):
    api, client = request.param
    tree = Repository(tmp_path_factory.mktemp(api))
    assert tree.new(SPEC.format(api=api, client=client).replace("sqlite", "postgresql"), "--init-alembic").code == 0
    (tree.root / "tracked.py").write_text(TRACKED)
    return tree


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("unreachable", ["database", "broker"])
@pytest.mark.combine("command", "unreachable")
def test_no_variable_on_the_stack_has_a_password(tree, postgresql_url, unreachable, command):
    database = postgresql_url.set(drivername="postgresql+psycopg")
    if unreachable == "broker":
        assert tree.alembic(database, "upgrade head").status == 0
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        if unreachable == "database":
            database = database.set(port=port, password="zq7")
        line = f"DATABASE_URL=$URL BROKER_URL=amqp://app:zq7@127.0.0.1:{port} tracked {command} --startup-wait 60"
        _, output = run(tree.root, line, database.render_as_string(hide_password=False))
    assert "frame " in output, output
    assert [line for line in output.splitlines() if "zq7" in line] == []
