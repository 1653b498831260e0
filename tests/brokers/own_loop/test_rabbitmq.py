"""The RabbitMQ loops, on a quorum queue of RabbitMQ 4."""

import time

import pytest

pytest.importorskip("pika")
pytest.importorskip("faststream")

from tests.brokers.own_loop.harness import EXAMPLE, KILLED_BEFORE_COMMIT, event, trial
from tests.brokers.own_loop.rabbitmq import quorum_queue

LOOPS = ["on_pika", "on_aio_pika", "on_faststream_rabbit"]
# By default, RabbitMQ 4 drops a message after 21 deliveries.
FAIL_25_TIMES = "ALTER TABLE payment ADD CHECK (nextval('attempts') > 25)"

# A payment makes its connection read-only, like one to a demoted primary. New connections can write.
FAIL_OVER = """
CREATE FUNCTION demote() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  PERFORM set_config('default_transaction_read_only', 'on', false);
  RETURN NEW;
END $$;
CREATE TRIGGER demote AFTER INSERT ON payment FOR EACH ROW EXECUTE FUNCTION demote();
"""
# The pool's clock jumps by a minute once the file exists.
POOL_CLOCK = """
import time
import types

import sqlalchemy.pool.base

sqlalchemy.pool.base.time = types.SimpleNamespace(time=lambda: time.time() + 60 * os.path.exists({file!r}))
"""


@pytest.fixture
def queue():
    with quorum_queue() as created:
        yield created


@pytest.mark.parametrize("loop", LOOPS)
def test_every_message_takes_effect_once(queue, own_loop, loop):
    trial(own_loop(loop, queue))


@pytest.mark.parametrize("loop", LOOPS)
def test_retries_have_no_limit_and_pause_and_nothing_is_prefetched(queue, own_loop, loop):
    pause = 0.05
    queue.settings["RETRY_SECONDS"] = str(pause)
    service = own_loop(loop, queue)
    service.database.execute(FAIL_25_TIMES)
    queue.publish(event(1))
    service.start()
    service.expect_once([1])

    # A crash would count toward the delivery limit of every message that the instance holds.
    with service.holding(KILLED_BEFORE_COMMIT):
        queue.publish(event(2))
        service.wait(lambda: queue.undelivered() == 1, "the next message to stay in the queue")
    service.expect_once([1, KILLED_BEFORE_COMMIT, 2])

    started = time.monotonic()
    queue.publish(b"not JSON")
    service.wait(lambda: service.log().count("json.decoder.JSONDecodeError") > 20, "20 retries")
    assert time.monotonic() - started >= 20 * pause


@pytest.mark.parametrize("loop", ["on_pika", "on_aio_pika"])  # for payments.py and payments_async.py
def test_the_pool_leaves_a_demoted_primary_within_a_minute(queue, own_loop, loop, tmp_path):
    a_minute_later = tmp_path / "a_minute_later"
    settings = (EXAMPLE / "settings.py").read_text() + POOL_CLOCK.format(file=str(a_minute_later))
    service = own_loop(loop, queue, files={"settings.py": settings})
    service.database.execute(FAIL_OVER)
    queue.publish(event(1))
    queue.publish(event(2))
    service.start()
    service.wait(lambda: "read-only transaction" in service.log(), "a failure on the old connection")

    a_minute_later.touch()
    service.expect_once([1, 2])


def test_the_pika_loop_fails_if_its_queue_is_deleted(queue, own_loop):
    service = own_loop("on_pika", queue)
    service.start()
    service.wait_until_ready()

    queue.delete()

    assert service.wait_for_exit() == 1
    assert "Was the queue deleted?" in service.log()
