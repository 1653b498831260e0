"""aioodbc's calls that wait for a lock leave a thread for the lock's holder."""

import asyncio
import gc
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy.ext.asyncio import async_sessionmaker

from tests.databases.sql_server.async_deliveries import ASYNC_SPEC, handler
from tests.support.command_line import command_engine
from tests.support.generated import consume, generated

SPEC = f"{ASYNC_SPEC}broker: {{kind: kafka, client: confluent-kafka}}\n"
COPIES = 8


@pytest.mark.parametrize("concurrency", [COPIES, None], ids=["worker", "other command"])
def test_concurrent_copies_finish_and_leave_no_thread(new_bench, concurrency):
    pytest.importorskip("aioodbc")
    package, bench = generated(SPEC), new_bench("pyodbc")
    url = bench.connect().url.set(drivername="mssql+aioodbc")
    message = bench.message()
    key = package.MessageKey(message_id=message)
    earlier_threads = set(threading.enumerate())

    async def handle(session, message):
        await asyncio.sleep(0.5)  # The other copies begin to wait.
        await asyncio.wait_for(asyncio.to_thread(int), 5)
        await handler()(session, message)

    async def deliver_copies():
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(6))  # as with two processors
        engine = command_engine(package, url, concurrency)
        sessions = async_sessionmaker(engine)
        copies = [consume(package, sessions, "credit", key, message, handle) for _ in range(COPIES)]
        results = await asyncio.gather(*copies)
        threads = [thread for thread in set(threading.enumerate()) - earlier_threads if "aioodbc" in thread.name]
        await engine.dispose()
        return sorted(result.outcome.name for result in results), threads

    outcomes, threads = asyncio.run(deliver_copies())
    assert outcomes == ["DUPLICATE"] * (COPIES - 1) + ["PROCESSED"]
    assert bench.count(message) == (1, 1)
    assert 0 < len(threads) <= 2 * COPIES
    gc.collect()
    for thread in threads:
        thread.join(1)
    assert [thread for thread in threads if thread.is_alive()] == []
