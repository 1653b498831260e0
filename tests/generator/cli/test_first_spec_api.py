"""The `api` that a first spec gets in an async project that also has sync tasks."""

import subprocess
import sys

import pytest

from tests.support.alembic_projects import write
from tests.support.releases import Tree
from tests.support.warm_start import warm

SPEC = "dialects: [sqlite]\nconsumers: [credit]\nmigrations: none\nkey: {event_id: string(9)}\n"
ROUTE = "broker: {kind: webhook, client: fastapi}\nproducer: {key: {event_id: body.id}}\n"
DATABASE = """\
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

task_engine = create_engine("sqlite:///shop.db")
engine = create_async_engine("sqlite+aiosqlite:///shop.db")
sessions = async_sessionmaker(engine)
"""
HANDLER = "async def handle(session, message):\n    print('applied')\n"
APPLICATION = """\
import asyncio

from fastapi import FastAPI
from httpx import ASGITransport, AsyncClient

from shop.db import engine, sessions, task_engine
from shop.orders_inbox.models import Marker
from shop.orders_inbox.transport import webhooks

Marker.metadata.create_all(task_engine)
app = FastAPI()
app.include_router(webhooks(sessions, verify=lambda request: True))

async def main():
    async with AsyncClient(transport=ASGITransport(app), base_url="http://localhost") as client:
        for copy in range(2):
            print((await client.post("/credit", json={"id": "evt_1"})).status_code)
    await engine.dispose()

asyncio.run(main())
"""


def project(root, library):
    settings = f'[project]\nname = "shop"\ndependencies = ["{library}"]\n'
    write(root, {"pyproject.toml": settings, "shop/__init__.py": "", "shop/db.py": DATABASE})
    return Tree(root)


@pytest.mark.tier("slow")
def test_a_generated_route_is_async_despite_celery(tmp_path):
    pytest.importorskip("fastapi")
    tree = project(tmp_path, "celery")
    tree.generate(spec=SPEC + ROUTE)
    assert "\napi: async" in tree.spec

    write(tmp_path, {"shop/orders_inbox/handlers/credit.py": HANDLER})
    done = subprocess.run([sys.executable, "-c", APPLICATION], cwd=tmp_path, env=warm(), capture_output=True, text=True)
    assert done.stdout.split() == ["applied", "204", "204"], done.stderr


@pytest.mark.parametrize(
    ("library", "receiver"),
    [
        ("celery", ""),
        ("dramatiq", ""),
        ("confluent-kafka", ""),
        ("celery", "broker: {kind: celery, client: celery}\ndead_letters: true\n"),
        ("dramatiq", "broker: {kind: dramatiq, client: dramatiq}\ndead_letters: true\n"),
        ("confluent-kafka", "broker: {kind: kafka, client: confluent-kafka}\n"),
        ("celery", ROUTE.replace("fastapi", "flask")),
    ],
)
def test_sync_tasks_and_sync_receivers_get_sync_code(tmp_path, library, receiver):
    tree = project(tmp_path, library)
    assert "The API is sync" in tree.generate(spec=SPEC + receiver)
