"""The supported brokers and client libraries, and the action for each result of a delivery."""

from inboxgen.brokers.clients import BROKERS, CLIENTS, Client, client_of, find, relay_client
from inboxgen.brokers.outcomes import DELIVERY_RESULTS, Action, DeliveryResult

__all__ = [
    "BROKERS",
    "CLIENTS",
    "DELIVERY_RESULTS",
    "Action",
    "Client",
    "DeliveryResult",
    "client_of",
    "find",
    "relay_client",
]
