"""What only Service Bus has: AMQP types, locks and sessions."""

from copy import copy
from importlib import import_module
from itertools import count
from math import inf
from unittest.mock import patch
from uuid import uuid4

import pytest

from inboxgen.runtime.deliveries.decisions import Unusable
from tests.brokers.contract.adapter import Message
from tests.brokers.contract.service import message
from tests.support.generated import Change

both = pytest.mark.adapters("service-bus*")


@both
def test_startup_errors_name_the_cause(service):
    source = service.source
    for target, attribute, value, text in [
        (source, "url", "me:secret", "not a connection string"),
        (source, "name", "misspelled", "MessagingEntityNotFoundError"),
        (source.entity, "requires_session", not source.entity.requires_session, "cannot attach"),
    ]:
        with patch.object(target, attribute, value):
            worker = service.start()
            assert worker.wait() == 3
        assert text in worker.log()
        assert "Traceback" not in worker.log() and "secret" not in worker.log()


@both
def test_entity_whose_metadata_names_another_consumer_is_rejected(service):
    service.source.entity.user_metadata = "team=shop;inbox-owner=orders.email"
    worker = service.start()
    assert worker.wait() == 3
    assert "orders.email and orders.credit share" in worker.log()
    service.source.entity.user_metadata = "inbox-owner=orders.credit; team=shop"
    service.publish(message("m"))
    service.start()
    service.assert_outcome(["m"])


@pytest.mark.adapters("service-bus-sessions")
def test_old_sdk_gets_one_warning(service):
    version = "from azure.servicebus import __version__ as sdk_version"
    service.adapter = copy(service.adapter)
    service.adapter.changes += (Change("_core/brokers/service_bus/client_sync", version, 'sdk_version = "7.12.0b1"'),)
    worker = service.start(concurrency=2)
    service.wait_until_healthy(worker)
    assert worker.log().count("Upgrade it to 7.15") == 1


@both
def test_low_delivery_limit_does_not_bypass_the_table(deploy):
    service = deploy(table=True)
    service.source.entity.lock_seconds = 60
    service.source.entity.max_deliveries = 2
    service.publish(message("bad", "fail"))
    worker = service.start(concurrency=2)
    service.assert_outcome([], dead=["bad"])
    assert worker.log().count("MaxDeliveryCount is 2, but the worker allows 3 failures") == 1


@both
def test_amqp_types_with_the_other_api(service):
    service.adapter = copy(service.adapter)
    service.adapter.api = "sync" if service.adapter.api == "async" else "async"
    ids = {"uuid": uuid4(), "ulong": 7}
    service.publish(*(message(name, "fail once")._replace(id=value) for name, value in ids.items()))
    split = message("split")
    service.source.publish(split, data=[split.body[:5], split.body[5:]])
    service.publish(Message("latin-1", b'{"account": "confidential \xfc"}'))
    worker = service.start()
    service.assert_outcome([*ids, "split"], dead=["latin-1"])
    assert {row.message_id for row in service.query("SELECT * FROM inbox")} == {str(ids["uuid"]), "7", "split"}
    assert "confidential" not in worker.log()
    assert worker.stop() == 0


@both
@pytest.mark.parametrize("behavior", ["block", "time out"])
@pytest.mark.combine("adapter", "behavior")
def test_lost_lock_does_not_restart_the_worker(service, behavior):
    service.publish(message("m", behavior), message("next"))
    worker = service.start()
    service.wait_for_call("m")
    service.source.entity.expire_locks(inf)
    service.wait_until(lambda: "LockLostError" in worker.log(), "the lost lock in the log")
    service.controls.release("m")
    service.assert_outcome(["m", "next"])
    assert not worker.has_reconnected()


@pytest.mark.adapters("service-bus-sessions")
def test_busy_session_does_not_starve_another(service):
    numbers = count()

    def refill_and_check():
        while len(service.source.entity.messages) < 50:
            service.publish(message(f"busy-{next(numbers)}", "brief"))
        return "quiet" in service.effects()

    refill_and_check()
    service.publish(message("quiet", group=1))
    service.start()
    service.wait_until(refill_and_check, "the quiet session's message")
    busy = [message_id for message_id in service.effects() if message_id != "quiet"]
    assert busy == [f"busy-{number}" for number in range(len(busy))]


@pytest.fixture
def cramped(service):
    """A service with room for one session, and for no message in its dead-letter table."""
    service.adapter = copy(service.adapter)
    service.adapter.constants = service.adapter.constants | {
        "_core/dead_letters/writing._MAX_STATEMENT_SIZE": 0,
        "_core/brokers/service_bus/sessions_{io}._MAX_SESSIONS": 1,
    }
    service.source.entity.lock_seconds = 60
    return service


@pytest.mark.adapters("service-bus-sessions")
def test_session_waits_until_the_broker_takes_what_is_too_large_for_the_table(cramped):
    cramped.publish(Message("bad", b"{"), message("next"), message("other", group=1))
    with cramped.source.rejecting_dead_letters():
        worker = cramped.start()
        cramped.wait_until(lambda: worker.log().count("keeping it") > 1, "repeated attempts")
        assert not cramped.effects()
    cramped.wait_until(cramped.source.is_settled, "every message to be settled")
    assert sorted(cramped.effects()) == ["next", "other"]
    (letter,) = cramped.source.dead_letters()
    assert letter.id == "bad" and letter.reason.startswith("too large for the dead-letter table")


@pytest.mark.adapters("service-bus-sessions")
def test_session_that_cannot_be_read_is_released(service):
    service.publish(message("m"))
    with patch.object(service.source.entity, "rejected", {"receive"}):
        worker = service.start()
        service.wait_until(lambda: "releasing a session" in worker.log(), "the warning")
    service.assert_outcome(["m"])
    assert not worker.has_reconnected()


@pytest.mark.adapters("service-bus-sessions")
def test_session_continues_after_a_missing_id_and_an_amqp_map(service):
    service.publish(Message(None, b"{}"))
    service.source.publish(message("map"), value={"account": 7})
    service.publish(message("next"))
    worker = service.start()
    service.assert_outcome(["next"], dead=[None, "map"])
    assert b"account" in service.dead_letters()[1].body
    assert not worker.has_reconnected()


def test_credential_needs_a_host_name():
    pytest.importorskip("azure.servicebus")
    connect = import_module("inboxgen.runtime.brokers.service_bus.client_sync").connect
    with pytest.raises(Unusable, match="must be a host name") as raised:
        connect("Endpoint=sb://127.0.0.1;SharedAccessKey=secret", {"credential": object()})
    assert "secret" not in str(raised.value)
