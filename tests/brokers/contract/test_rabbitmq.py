"""RabbitMQ workers under crashes, resource alarms, restricted users and deleted queues."""

import signal

import pytest

from tests.brokers.contract.adapter import MAX_FAILURES, Message
from tests.brokers.contract.service import message

pytestmark = pytest.mark.adapters("rabbitmq*")


def test_crash_between_dead_letter_copy_and_acknowledgement(service):
    service.publish(Message("bad", b"{"), message("good"))
    service.environment["CONTRACT_CRASH_AFTER_COPY"] = "1"
    assert service.start().wait() == -signal.SIGKILL
    service.wait_until(service.dead_letters, "the first copy")
    assert not service.source.is_settled()
    service.environment.clear()
    service.start()
    service.assert_outcome(["good"], dead=["bad"])
    service.wait_until(lambda: len(service.dead_letters()) > 1, "the second copy")
    assert [letter.body for letter in service.dead_letters()] == [b"{", b"{"]


def test_worker_drains_the_queue_during_a_memory_alarm(service):
    node = service.source.node
    service.publish(Message("bad", b"{"), message("first"), message("second"))
    alarm = "{resource_limit, memory, node()}"
    node.evaluate(f"rabbit_alarm:set_alarm({{{alarm}, []}}), rabbit_alarm:get_alarms()")
    try:
        worker = service.start("--prefetch", "1")
        service.wait_for_effects("first", "second")
        service.wait_until(lambda: node.count([service.source.name]) == 1, "the acknowledgements")
        service.wait_until(lambda: worker.log().count("memory or disk alarm") > 1, "repeated attempts")
    finally:
        node.evaluate(f"rabbit_alarm:clear_alarm({alarm})")
    service.assert_outcome(["first", "second"], dead=["bad"])
    assert len(service.dead_letters()) == 1
    assert not worker.has_reconnected()


def test_recreated_queue_is_consumed_again(service):
    service.publish(message("before"))
    service.start()
    service.assert_outcome(["before"])
    service.source.recreate()
    service.publish(message("after"))
    service.assert_outcome(["before", "after"])


def test_stream_is_rejected_with_and_without_the_configure_permission(service):
    service.source.recreate({"x-queue-type": "stream"})
    for url in (service.source.url, service.source.least_privilege_url()):
        worker = service.start(broker_url=url)
        assert worker.wait() == 3
        assert "is a stream" in worker.log()


def test_missing_write_permission_is_logged_and_loses_nothing(service):
    privileged = service.start()
    service.wait_until_healthy(privileged)
    privileged.stop()
    assert privileged.problems() == 0
    service.publish(Message("bad", b"{"), message("good"))
    worker = service.start(broker_url=service.source.node.add_user(write="^$", read=".*"))
    service.wait_for_effects("good")
    service.wait_until(lambda: "amq.default" in worker.log(), "the missing permission in the log")
    assert not worker.has_reconnected()
    worker.stop()
    service.start()
    service.assert_outcome(["good"], dead=["bad"])


def test_message_is_kept_while_its_dead_letter_queue_cannot_be_created(service):
    source = service.source
    privileged = service.start()
    service.wait_until_healthy(privileged)
    privileged.stop()
    worker = service.start(broker_url=source.node.add_user(write="^amq[.]default$", read=f"^{source.name}"))
    service.wait_until_healthy(worker)
    source.delete_dead_letter_destination()
    service.publish(Message("bad", b"{"), message("good"))
    service.wait_for_effects("good")
    for text in (f"{source.dead_queue} was deleted", "keeping it", "may have no destination"):
        service.wait_until(lambda text=text: text in worker.log(), text)
    assert not worker.has_reconnected()
    source.channel.queue_declare(source.dead_queue, durable=True, arguments={"x-queue-type": "quorum"})
    service.assert_outcome(["good"], dead=["bad"])


def test_redelivery_does_not_use_up_a_retry(service):
    channel = service.source.channel
    service.publish(message("m", "fail"))
    delivery, _, _ = channel.basic_get(service.source.name)
    channel.basic_nack(delivery.delivery_tag)
    service.start()
    service.assert_outcome([], dead=["m"])
    assert service.controls.calls("m") == MAX_FAILURES


def test_poison_message_in_a_batch_takes_no_other_with_it(deploy):
    service = deploy(batch=True)
    good = [message(f"m{number}") for number in range(30)]
    service.publish(*good[:20], message("poison", "crash"), *good[20:])
    service.restart_until_dead_lettered("poison")
    service.assert_outcome([sent.id for sent in good], dead=["poison"])
    assert service.dead_letters()[0].reason.startswith("PoisonMessage")


@pytest.mark.adapters("rabbitmq4-pika")
def test_unwritable_health_file_is_a_usage_error(service, tmp_path):
    worker = service.start("--health-file", str(tmp_path / "missing" / "health"))
    assert worker.wait() == 2
    assert "No such file" in worker.log()
    assert "Traceback" not in worker.log()


def test_another_process_cannot_use_the_queue_for_another_consumer(deploy):
    orders = deploy()
    billing = deploy(inbox="billing")
    # Instances of one consumer can share it, also while a rename is being deployed.
    workers = [orders.start(), orders.start(variant=orders.variant._replace(consumer="booking"))]
    for worker in workers:
        orders.wait_until_healthy(worker)
    workers[0].kill()
    rejected = billing.start()
    assert rejected.wait() == 3
    assert f"orders.credit and billing.credit share queue {orders.source.name}" in rejected.log()

    workers[1].stop()
    orders.wait_until(lambda: not orders.source.node.queues(f"{orders.source.name}.owner"), "the queue to be free")
    billing.publish(message("m"))
    billing.start()
    billing.assert_outcome(["m"])


@pytest.mark.adapters("rabbitmq3*")
def test_missing_read_permission_is_a_startup_error(service):
    worker = service.start(broker_url=service.source.node.add_user(write=".*", read="^$"))
    assert worker.wait() == 3
    assert "ACCESS_REFUSED" in worker.log() and "Traceback" not in worker.log()
