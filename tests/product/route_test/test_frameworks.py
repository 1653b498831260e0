"""Routes behind the test clients of FastAPI, httpx and Flask."""

from contextlib import suppress

import pytest
import sqlalchemy as sa
from flask import Flask
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy.orm import Session

from inboxgen.testing import CannotTest, assert_applied_once
from tests.product.route_test import handlers
from tests.product.route_test.conftest import on
from tests.product.route_test.harness import new_id
from tests.support.shop import credits

fastapi = pytest.importorskip("fastapi")
httpx = pytest.importorskip("httpx")
TestClient = pytest.importorskip("fastapi.testclient").TestClient


def fastapi_app(engine, handler, in_background=False):
    app = fastapi.FastAPI()

    def work(message):
        with Session(engine) as session:
            handler(session, message)

    @app.post("/{message}")
    def receive(message: str, tasks: fastapi.BackgroundTasks):
        tasks.add_task(work, message) if in_background else work(message)

    return app


def check_client(shop, client):
    with client:
        return shop.check_route(lambda _, message: client.post(f"/{message}").is_success)


@on("sqlite3", "psycopg")
def test_a_race_is_found_behind_fastapi(shop):
    app = fastapi_app(shop.observer, handlers.check_then_act)
    with pytest.raises(AssertionError, match=r"REPEATED \[race\]"):
        check_client(shop, TestClient(app, raise_server_exceptions=False))


@on("sqlite3")
def test_a_report_says_that_one_event_loop_hides_races_and_its_fix_finds_them(shop, monkeypatch):
    app = fastapi.FastAPI()

    @app.post("/{message}")
    async def receive(message: str):
        with Session(shop.observer) as session, suppress(sa.exc.DBAPIError):
            handlers.check_then_act(session, message)

    client = TestClient(app, raise_server_exceptions=False)
    with pytest.raises(AssertionError, match=r"REPEATED \[race\]"):
        shop.check_route(lambda _, message: client.post(f"/{message}").is_success)
    monkeypatch.setattr("inboxgen.testing._ARRIVAL_SECONDS", 0.1)
    with pytest.raises(AssertionError, match=r"(?s)LOST .*The races were not tested.* without `with`"):
        check_client(shop, client)


@on("sqlite3")
def test_work_after_the_response_is_lost_and_a_raising_client_cannot_hide_that(shop):
    app = fastapi_app(shop.observer, handlers.claim_first, in_background=True)
    with pytest.raises(AssertionError, match=r"LOST \[error\]"):
        check_client(shop, TestClient(app, raise_server_exceptions=False))
    with pytest.raises(CannotTest, match="raise_server_exceptions=False"):
        check_client(shop, TestClient(app))


@on("aiosqlite", "asyncpg")
def test_an_async_route_passes_behind_httpx_unless_the_client_raises(shop):
    def route_with(**options):
        async def route(sessions, message):
            app = fastapi.FastAPI()

            @app.post("/")
            async def receive():
                async with sessions() as session:
                    await session.run_sync(handlers.claim_first, message)

            async with httpx.AsyncClient(transport=httpx.ASGITransport(app, **options)) as client:
                return (await client.post("http://localhost/")).is_success

        return route

    assert shop.check_route(route_with(raise_app_exceptions=False)) == 17
    with pytest.raises(CannotTest, match="raise_app_exceptions=False"):
        shop.check_route(route_with())


@on("sqlite3", "psycopg")
def test_only_the_tests_own_functions_get_flasks_application_context(shop):
    app = Flask(__name__)
    app.config["SQLALCHEMY_DATABASE_URI"] = shop.url
    db = SQLAlchemy(app, engine_options={"poolclass": sa.NullPool})
    app.post("/<message>")(lambda message: handlers.check_then_act(db.session, message) or "")

    def effects(message):
        db.session.rollback()
        return db.session.scalar(sa.select(sa.func.count()).where(credits.c.message == message))

    def deliver(message):
        return app.test_client().post(f"/{message}").status_code == 200

    with app.app_context(), pytest.raises(AssertionError, match=r"^[12] of 13 .*\nREPEATED \[race\]"):
        assert_applied_once(new_message=new_id, deliver=deliver, effects=effects)
