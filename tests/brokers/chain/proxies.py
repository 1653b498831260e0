"""Proxies that stop a relay in the middle of a batch, so that no fault depends on timing."""

from threading import Event

from tests.brokers.contract.adapters.kafka import KafkaProxy
from tests.brokers.transport.fault_proxy import FaultProxy


class Hold:
    """Holds back the requests from the first one that contains `text`, or only the replies to them."""

    def __init__(self, text, *, replies):
        self.has_begun = False
        self._text = text.encode()
        self._holds_replies = replies
        self._released = Event()

    def delay(self, data, is_reply):
        if self._text in data:
            self.has_begun = True
        if self.has_begun and is_reply == self._holds_replies:
            self._released.wait()

    def release(self):
        self._released.set()


class HoldingProxy(FaultProxy):
    """A proxy that applies a Hold. Cutting its connections discards the data that is held."""

    hold = None

    def rewrite(self, data, to_client):
        if self.hold:
            self.hold.delay(data, is_reply=to_client)
        return super().rewrite(data, to_client)


class HoldingKafkaProxy(HoldingProxy, KafkaProxy):
    """A HoldingProxy that Kafka's clients also use after bootstrapping."""
