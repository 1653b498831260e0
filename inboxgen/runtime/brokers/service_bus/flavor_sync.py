"""Selects the SDK's sync classes."""

from azure.servicebus import ServiceBusClient, ServiceBusReceiver
from azure.servicebus.management import ServiceBusAdministrationClient

__all__ = [
    "MANAGEMENT_NEEDS",
    "ServiceBusAdministrationClient",
    "ServiceBusClient",
    "ServiceBusReceiver",
]

MANAGEMENT_NEEDS = "the Manage right"  # to read an entity's properties
