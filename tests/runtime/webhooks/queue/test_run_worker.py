"""`testing.run_worker` applies the stored requests inside a test."""

import asyncio
import json
from collections import Counter
from contextlib import AsyncExitStack, ExitStack

import pytest
from sqlalchemy import select
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.runtime.webhooks.batches import Crash
from tests.runtime.webhooks.queue.queued import GITHUB, SPECS
from tests.support import shop


def run_worker(server):
    server._harness.call(server.package.testing.run_worker)


@pytest.mark.parametrize("options", ["", "api: async\n", "telemetry: true\n"], ids=["sync", "async", "telemetry"])
def test_it_raises_the_handlers_error_and_retries_without_a_delay(queued, options):
    server = queued(GITHUB + options)
    error = server.errors["b"] = LookupError()
    for id in "aabc":
        server.push(id)
    for effects in ["a", "ac"]:
        with pytest.raises(LookupError) as raised:
            run_worker(server)
        assert (raised.value, server.effects) == (error, Counter(effects))
    assert server.listed() == [("b", "failed", 2)]
    server.errors.clear()
    run_worker(server)
    assert (server.effects, server.rows) == (Counter("abc"), [])


@pytest.mark.parametrize("spec", ["each", "own"])
def test_it_raises_for_a_dead_letter(queued, spec):
    server = queued(SPECS[spec])
    server.errors["a"] = server.package.runtime.PermanentFailure()
    server.post_batch("a", "b")
    with pytest.raises(server.package.runtime.PermanentFailure):
        run_worker(server)
    run_worker(server)
    assert (server.effects, server.listed()) == (Counter("b"), [("a", "permanent", 1)])


def test_it_raises_the_error_of_a_batch_consumer(queued):
    server = queued(SPECS["each"].replace("[credit]", "{credit: {batch: each}}"))
    server.errors["a"] = LookupError()
    server.post_batch("a", "b")
    with pytest.raises(LookupError):
        run_worker(server)


def test_it_resumes_a_request_that_a_failed_test_has_interrupted(queued):
    server = queued(GITHUB)
    server.errors["a"] = Crash()
    server.push("a")
    for _ in range(2):
        with pytest.raises(Crash):
            run_worker(server)
    server.errors.clear()
    run_worker(server)
    assert (server.effects, server.rows) == (Counter("a"), [])


def post(server, sessions, id):
    headers = [("x-github-delivery", id), ("x-github-event", "push")]
    request = server.package.core("webhooks.requests").Request.of(
        "credit", "POST", headers, json.dumps({"id": id}).encode()
    )
    return server.package.transport._new_endpoint(sessions).receive(request)


FIXTURES = pytest.mark.parametrize("fixture", ["sessions_in", "on the connection", "on the engine"])
EFFECTS = select(shop.credits.c.message).order_by(shop.credits.c.message)


@FIXTURES
@pytest.mark.parametrize(
    ("on", "has_worker"), [("sqlite", True), ("postgresql", True), ("mariadb", True), ("postgresql", False)]
)
def test_a_rollback_fixture_undoes_a_request_and_its_effect(queued, start, fixture, has_worker):
    server = queued(GITHUB) if has_worker else start(GITHUB.replace(", worker: true", ""))
    testing = server.package.testing
    with server.engine.connect() as connection, ExitStack() as stack:
        connection.begin()
        if fixture == "sessions_in":
            sessions = testing.sessions_in(connection)
        else:
            stack.enter_context(testing.simulate_commits(connection))
            bind = server.engine if fixture == "on the engine" else connection
            sessions = sessionmaker(bind, join_transaction_mode="create_savepoint")
        assert [post(server, sessions, id).status for id in "aab"] == [204] * 3
        if has_worker:
            server.errors["b"] = LookupError()
            with pytest.raises(LookupError):
                testing.run_worker(sessions)
            server.errors.clear()
            testing.run_worker(sessions)
        assert connection.scalars(EFFECTS).all() == ["a", "b"]
        server.errors["c"] = LookupError()
        post(server, sessions, "c")
    assert (server.effects, server.rows) == (Counter(), [])


@FIXTURES
@pytest.mark.parametrize("on", ["postgresql"])
def test_an_async_rollback_fixture_undoes_a_request_and_its_effect(queued, fixture):
    server = queued(GITHUB + "api: async\n")
    testing = server.package.testing

    async def run():
        engine = create_async_engine(server._url)
        async with AsyncExitStack() as stack:
            stack.push_async_callback(engine.dispose)
            connection = await stack.enter_async_context(engine.connect())
            await connection.begin()
            if fixture == "sessions_in":
                sessions = await testing.sessions_in(connection)
            else:
                await stack.enter_async_context(testing.simulate_commits(connection))
                bind = engine if fixture == "on the engine" else connection
                sessions = async_sessionmaker(bind, join_transaction_mode="create_savepoint")
            assert [(await post(server, sessions, id)).status for id in "aab"] == [204] * 3
            await testing.run_worker(sessions)
            return (await connection.scalars(EFFECTS)).all()

    assert asyncio.run(run()) == ["a", "b"]
    assert (server.effects, server.rows) == (Counter(), [])
