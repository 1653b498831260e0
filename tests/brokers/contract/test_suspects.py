"""Only a message whose last attempt has no recorded end runs alone, and waiting for its turn costs no delivery."""

from base64 import b64decode

import pytest

from inboxgen.runtime.worker.isolation import MAX_WAIT_SECONDS
from tests.brokers.contract.service import message
from tests.brokers.transport.workers import wait_until

RETRIES = ("a", "b")


def start_two_loops(service):
    """A loop that has prefetched both messages would leave the other without work."""
    return service.start("--prefetch", "1", concurrency=2)


def begin_first_attempts(service):
    worker = start_two_loops(service)
    service.wait_until(lambda: service.source.is_balanced(2), "each loop to have its share")
    for group, message_id in enumerate(RETRIES):
        service.publish(message(message_id, "block, then fail", group=group))
        service.wait_for_call(message_id)
    return worker


def assert_concurrent_calls(service, call):
    """Each call blocks until both have begun. Suspects would overlap only after MAX_WAIT_SECONDS."""

    def begun():
        return [service.controls.calls(message_id) >= call for message_id in RETRIES]

    service.wait_until(lambda: any(begun()), "one of the retries")
    wait_until(lambda: all(begun()), "both retries to run at once", MAX_WAIT_SECONDS - 2)


def stored_failures(service):
    """Return the newest counter in NATS's stream of failures."""
    stream = f"{service.source.name}-orders-credit-failures"
    counter = service.source.client.call(f"STREAM.MSG.GET.{stream}", last_by_subj=f"{stream}.*")
    return int(b64decode(counter["message"]["data"]))


def check_retries_in_another_process(service):
    first = begin_first_attempts(service)
    first.terminate()
    service.wait_until_unhealthy(first)  # it has seen the signal, and starts no retry
    for message_id in RETRIES:
        service.controls.release(message_id, call=1)
    assert first.wait() == 0
    start_two_loops(service)
    assert_concurrent_calls(service, 2)


@pytest.mark.adapters("nats", "sqs*", "service-bus*")
def test_retries_run_concurrently_in_another_process(deploy):
    check_retries_in_another_process(deploy(table=True))


@pytest.mark.adapters("nats", "redis")
def test_retries_run_concurrently_in_another_process_without_the_table(service):
    check_retries_in_another_process(service)


@pytest.mark.adapters("kafka")
def test_retries_run_concurrently_in_other_members(service, source):
    # Static members take over their partitions without a rebalance, which a blocked handler would delay.
    source.url += "&session.timeout.ms=45000&group.instance.id=pod"
    check_retries_in_another_process(service)


# These retry with a new message, about which the process that sent it knows no more than any other.
@pytest.mark.adapters("rabbitmq4*", "celery*")
def test_republished_retries_run_concurrently(service):
    begin_first_attempts(service)
    for message_id in RETRIES:
        service.controls.release(message_id, call=1)
    assert_concurrent_calls(service, 2)


@pytest.mark.adapters("rabbitmq4-pika", "dramatiq*")
def test_retries_that_were_only_prefetched_by_a_crashed_worker_run_concurrently(deploy):
    service = deploy(table=True)
    crashed = begin_first_attempts(service)
    for message_id in RETRIES:
        service.controls.release(message_id, call=1)
    assert_concurrent_calls(service, 2)
    crashed.kill()
    # No test can stop a worker between a receipt and its attempt, so undo the count in advance instead.
    assert len(service.query("UPDATE orders_dead_letters SET reason = 'failed', attempts = 1 RETURNING id")) == 2
    start_two_loops(service)
    assert_concurrent_calls(service, 3)


@pytest.mark.adapters("nats")
def test_a_crash_during_an_ordinary_retry_makes_a_suspect(service):
    service.publish(message("m", "block, then fail"))
    crashed = service.start()
    service.wait_for_call("m")
    service.controls.release("m", call=1)
    service.wait_for_call("m", 2)
    crashed.kill()
    service.start()
    service.wait_for_call("m", 3)
    assert stored_failures(service) == 2  # only a suspect's attempt is counted in advance


@pytest.mark.adapters("nats")
def test_a_held_message_that_is_released_at_shutdown_is_no_suspect(service):
    service.publish(message("m", "time out"))
    service.stop_after_each_attempt("m", workers=1)
    with service.engine.begin() as connection:
        connection.exec_driver_sql("LOCK TABLE effects")  # keeps the next attempt from ending
        service.start()
        is_waiting = "SELECT pid FROM pg_locks WHERE relation = 'effects'::regclass AND NOT granted"
        service.wait_until(lambda: service.query(is_waiting), "the next attempt")
        assert stored_failures(service) == 0


@pytest.mark.adapters("sqs", "service-bus-topic")
def test_waiting_suspects_stay_below_the_brokers_delivery_limit(deploy):
    service = deploy(batch=True)  # so that one loop receives them all
    ids = ["a", "b", "c"]
    service.wait_until_healthy(service.start(concurrency=2))
    service.source.publish_for_last_delivery([message(message_id) for message_id in ids], earlier=1)
    service.assert_outcome(ids)


@pytest.mark.adapters("sqs", "service-bus-topic")
def test_a_suspect_that_crashes_would_return_after_those_that_waited(adapter, deploy):
    margin = 50 if adapter.name == "sqs" else 0.05  # half of what the worker adds, with these stand-ins' locks
    service = deploy(batch=True)
    service.wait_until_healthy(service.start())
    service.source.publish_for_last_delivery([message("running", "block"), message("waiting")], earlier=2)
    service.wait_for_call("running")
    running, waiting = service.source.lock_expiries()
    assert running > waiting + margin
