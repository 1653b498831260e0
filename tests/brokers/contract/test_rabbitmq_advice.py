"""Following the warnings about a RabbitMQ queue loses and repeats no message."""

import json
import shlex

import pika
import pytest

from tests.brokers.contract.adapter import Message
from tests.brokers.contract.advice import assert_effects
from tests.brokers.contract.service import message

pytestmark = pytest.mark.adapters("rabbitmq4*")
SHORT_LIFE = {
    "time_to_live": "1s",
    "lock_duration": "30m",
    "max_deliveries": 4,
    "dead_letter_replay": "1d",
    "publisher_retry": "1h",
}


def test_moving_to_a_queue_with_a_higher_limit(service, source):
    source.recreate({"x-queue-type": "quorum", "x-delivery-limit": 1})
    service.publish(message("applied"))
    worker = service.start()
    service.assert_outcome(["applied"])
    worker.stop()
    assert "move the bindings to it, and keep consuming the old queue" in worker.log()
    service.publish(message("waiting"), message("retried", "fail once"))

    new_queue = source.add_sibling()
    source.channel.queue_unbind(source.name, source.name, "")
    service.start()
    service.source = new_queue
    service.start()
    service.publish(message("later"))
    assert_effects(service, ["applied", "waiting", "retried", "later"])


def test_replacing_a_dead_letter_queue_whose_messages_expire(service, source):
    channel, spare = source.channel, f"{source.name}.spare"
    channel.queue_declare(source.dead_queue, durable=True, arguments={"x-queue-type": "quorum", "x-message-ttl": 10**7})
    channel.queue_declare(spare, durable=True)
    channel.basic_publish("", source.dead_queue, b"{", pika.BasicProperties(message_id="early"))
    service.publish(message("waiting"), Message("invalid", b"{"))
    worker = service.start()
    assert worker.wait() == 3
    assert "can expire. Stop the workers, so that no dead letter arrives. Move its messages directly" in worker.log()

    _, properties, body = channel.basic_get(source.dead_queue, auto_ack=True)
    channel.basic_publish("", spare, body, properties)
    channel.queue_delete(source.dead_queue)
    service.start()
    service.assert_outcome(["waiting"], dead=["invalid"])
    assert channel.basic_get(spare)[1].message_id == "early"
    channel.queue_delete(spare)


def test_shorter_time_to_live_keeps_the_route_of_the_present_policy(deploy, source, adapter):
    service = deploy(overrides=json.dumps({"broker": adapter.broker | SHORT_LIFE}))
    source.recreate({"x-queue-type": "classic", "x-message-ttl": 10**7})
    route = {"dead-letter-exchange": "", "dead-letter-routing-key": source.dead_queue}
    source.node.shell(
        shlex.join(["rabbitmqctl", "set_policy", f"all-{source.name}", f"^{source.name}$", json.dumps(route)])
    )
    worker = service.start()
    service.wait_until_healthy(worker)
    worker.stop()
    (line,) = (line for line in worker.log().splitlines() if "rabbitmqctl" in line)
    assert "add that one's settings and a higher --priority" in line

    *words, settings = shlex.split(line[line.index("rabbitmqctl") :].replace("VHOST", "/"))
    source.node.shell(shlex.join([*words, json.dumps(route | json.loads(settings)), "--priority", "1"]))
    service.publish(message("expired"))
    service.wait_until(lambda: service.dead_ids() == {"expired"}, "the expired message in the dead-letter queue")
