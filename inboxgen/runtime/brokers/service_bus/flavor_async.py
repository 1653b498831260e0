"""Selects the SDK's asyncio classes."""

from azure.servicebus.aio import ServiceBusClient, ServiceBusReceiver
from azure.servicebus.aio.management import ServiceBusAdministrationClient

__all__ = [
    "MANAGEMENT_NEEDS",
    "ServiceBusAdministrationClient",
    "ServiceBusClient",
    "ServiceBusReceiver",
]

MANAGEMENT_NEEDS = "the Manage right and aiohttp"  # to read an entity's properties
