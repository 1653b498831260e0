"""A Celery workflow that is sent again is applied again, unless the application has fixed its ids."""

import json
import subprocess
import sys
from importlib.metadata import version
from importlib.util import module_from_spec

import pytest
from celery import canvas
from redis import Redis, RedisError

from inboxgen.runtime.brokers.celery import canvas_internals
from inboxgen.runtime.claims.sqlalchemy_internals import UnsupportedLibrary
from tests.brokers.transport import celery_workflows
from tests.brokers.transport.celery_worker import SPEC
from tests.brokers.transport.celery_workflows import APPLIED_EACH_TIME, APPLIED_ONCE, SENDS
from tests.brokers.transport.redis import URL
from tests.brokers.transport.work import package
from tests.conftest import missing
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import environment
from tests.support.other_versions import installed
from tests.support.warm_start import warm

OLDER = "5.6.3"


@pytest.fixture
def redis_url():
    """The result backend, which a chord needs."""
    try:
        with Redis.from_url(URL) as client:
            client.ping()
    except RedisError as error:
        missing(f"no Redis at {URL}: {error!r}")
    return URL


@pytest.mark.parametrize(
    ("is_older", "backend"),
    [(False, None), (True, None), (False, "cache+memory://")],
    ids=["current", OLDER, "a backend that reads a chord's stored results"],
)
def test_each_send_of_a_workflow_is_applied(is_older, backend, pytestconfig, tmp_path, redis_url):
    made = package(spec=SPEC)
    folders = [installed(pytestconfig, f"celery-{OLDER}", f"celery=={OLDER}")] if is_older else []
    with database("sqlite", made, tmp_path, "wal") as engine:
        command = [
            sys.executable,
            "-m",
            celery_workflows.__name__,
            made.__name__,
            str(engine.url),
            backend or redis_url,
        ]
        report = json.loads(subprocess.check_output(command, env=warm(environment(*folders)), timeout=120))
        expected = dict.fromkeys(APPLIED_EACH_TIME, SENDS) | dict.fromkeys(APPLIED_ONCE, 1)
        assert {name: shop.count_credits(engine, name) for name in expected} == expected
    assert report["version"] == (OLDER if is_older else version("celery"))
    assert sorted(report["finished"]) == ["argument of a chain", *["callback of a chord"] * SENDS]
    # A chain that ends in another task is not copied, so Celery 5.7 still stores its id.
    assert report["unrelated has an id"] is not is_older


def test_celery_without_the_chain_class_is_rejected(monkeypatch):
    monkeypatch.delattr(canvas, "_chain")
    spec = canvas_internals.__spec__
    with pytest.raises(UnsupportedLibrary, match=r"Celery lacks celery\.canvas\._chain, which"):
        spec.loader.exec_module(module_from_spec(spec))
