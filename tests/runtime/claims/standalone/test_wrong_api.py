"""A session that does not fit the spec's `api` is rejected with an error that names that setting."""

import asyncio
import inspect
import pickle
from contextlib import asynccontextmanager, contextmanager

import pytest
from sqlalchemy.ext.asyncio import async_sessionmaker
from sqlalchemy.orm import Session, scoped_session, sessionmaker

from tests.support.generated import generated

pytestmark = pytest.mark.tier("fast")

SPEC = "inbox: orders\ndialects: [sqlite]\nkey: {message_id: string(9)}\nconsumers: [credit]\n"
OTHER_FACTORIES = {"sync": async_sessionmaker(), "async": sessionmaker()}


@asynccontextmanager
async def open_async_session():
    yield OTHER_FACTORIES["sync"]()


@contextmanager
def open_sync_session():
    yield OTHER_FACTORIES["async"]()


def assert_names_api(api, function, *arguments):
    async def awaited():
        await function(*arguments)

    with pytest.raises(TypeError, match=f"`api: {api}` needs"):
        asyncio.run(awaited()) if api == "async" else function(*arguments)


@pytest.mark.parametrize("runtime", ["none", "copy"])
@pytest.mark.parametrize(
    ("api", "sessions"),
    [*OTHER_FACTORIES.items(), ("sync", open_async_session), ("async", open_sync_session)],
    ids=["sync", "async", "sync-manager", "async-manager"],
)
def test_consume(runtime, api, sessions):
    package = generated(f"{SPEC}runtime: {runtime}\napi: {api}\n")
    assert_names_api(api, package.consume_credit, sessions, package.MessageKey(message_id="a"), {})


@pytest.mark.parametrize("runtime", ["none", "copy"])
@pytest.mark.parametrize(
    "sessions", [sessionmaker(), scoped_session(sessionmaker()), Session()], ids=lambda given: type(given).__name__
)
def test_sync_code_cannot_call_an_async_consume(runtime, sessions):
    package = generated(f"{SPEC}runtime: {runtime}\napi: async\n")
    with pytest.raises(TypeError, match="For sync code, write `api: sync`"):
        package.consume_credit(sessions=sessions, key=package.MessageKey(message_id="a"), message={})


def test_sync_code_cannot_call_an_async_batch():
    package = generated(SPEC.replace("[credit]", "{credit: {batch: each}}") + "runtime: copy\napi: async\n")
    with pytest.raises(TypeError, match="For sync code, write `api: sync`"):
        package.consume_credit_batch(sessionmaker(), [])


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_an_async_consume_still_looks_like_a_coroutine_function(runtime):
    consume = generated(f"{SPEC}runtime: {runtime}\napi: async\n").consume_credit
    assert inspect.iscoroutinefunction(consume)
    assert list(inspect.signature(consume).parameters) == ["sessions", "key", "message"]
    assert pickle.loads(pickle.dumps(consume)) is consume


@pytest.mark.parametrize("runtime", ["none", "copy"])
@pytest.mark.parametrize("api", OTHER_FACTORIES)
def test_claim(runtime, api):
    package = generated(f"{SPEC}runtime: {runtime}\napi: {api}\ntransaction: caller\n")
    assert_names_api(api, package.claim_credit, OTHER_FACTORIES[api](), package.MessageKey(message_id="a"))


@pytest.mark.parametrize("api", OTHER_FACTORIES)
def test_work_without_a_handler(api):
    package = generated(f"{SPEC}api: {api}\nretention: 30d\n")
    assert_names_api(api, package.purge, OTHER_FACTORIES[api])
