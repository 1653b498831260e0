"""Connects to a Service Bus queue or topic subscription, and reads its settings."""

import re
from typing import Any

from azure.servicebus import __version__ as sdk_version

from ...deliveries.decisions import Unusable
from ...worker.protocol import Subscription
from ..queue_limits import report_unchecked
from .entities import check_properties
from .flavor_async import (
    MANAGEMENT_NEEDS,
    ServiceBusAdministrationClient,
    ServiceBusClient,
    ServiceBusReceiver,
)
from .settings import ServiceBusSettings

TIMEOUT_SECONDS = 15
_SUBSCRIPTION = re.compile(
    r"(?P<topic>.+)/subscriptions/(?P<name>[^/]+)", re.IGNORECASE
)


def connect(url: str, user_settings: dict[str, Any]) -> ServiceBusClient:
    """Return a client, which opens a connection for each of its links."""
    settings: dict[str, Any] = {"try_timeout": TIMEOUT_SECONDS, **user_settings}
    if "credential" in settings:
        namespace = settings.pop("fully_qualified_namespace", url)
        if re.search("[=@]", namespace):
            raise Unusable(
                "with a credential from connection.py, the broker URL must be a host "
                "name: NAMESPACE.servicebus.windows.net"
            )
        return ServiceBusClient(namespace, **settings)
    try:
        return ServiceBusClient.from_connection_string(url, **settings)
    except ValueError:  # its text may contain the key
        raise Unusable(
            "the broker URL is not a connection string (Endpoint=sb://...). For a "
            "managed identity, set `broker.connection: own` and return a credential."
        ) from None


def check_sdk(settings: ServiceBusSettings) -> None:
    """Warn about a version of the SDK that has known defects."""
    major, minor = map(int, sdk_version.split(".")[:2])
    if (major, minor) < (7, 15):
        settings.log_once.warning(
            "azure-servicebus %s does not report rejected settlements, and can wait "
            "forever for a link to open. Upgrade it to 7.15 or later.",
            sdk_version,
        )


async def open_link(
    client: ServiceBusClient, entity: str, **options: Any
) -> ServiceBusReceiver:
    """Attach to a queue, or to TOPIC/subscriptions/NAME. The caller closes the link."""
    if path := _SUBSCRIPTION.fullmatch(entity):
        link = client.get_subscription_receiver(path["topic"], path["name"], **options)
    else:
        link = client.get_queue_receiver(entity, **options)
    return await link.__aenter__()


async def check_entity(
    subscription: Subscription,
    user_settings: dict[str, Any],
    settings: ServiceBusSettings,
) -> None:
    """Compare the entity's settings with the spec, if the worker may read them."""
    entity = subscription.source
    # Management requests are throttled, so each process makes only one per entity.
    if entity in settings.checked_entities:
        return
    settings.checked_entities.add(entity)
    properties: Any
    try:
        async with _administration_client(subscription.url, user_settings) as client:
            if path := _SUBSCRIPTION.fullmatch(entity):
                properties = await client.get_subscription(path["topic"], path["name"])
            else:
                properties = await client.get_queue(entity)
    except Exception as error:  # receiving does not depend on the management API
        reason = f"{type(error).__name__} (this needs {MANAGEMENT_NEEDS})"
        report_unchecked(entity, reason, settings)
        return
    check_properties(entity, properties, subscription.owner, settings)


def _administration_client(
    url: str, user_settings: dict[str, Any]
) -> ServiceBusAdministrationClient:
    options: dict[str, Any] = {
        "connection_timeout": TIMEOUT_SECONDS,
        "read_timeout": TIMEOUT_SECONDS,
        "retry_total": 0,
        "connection_verify": user_settings.get("connection_verify") or True,
    }
    if "credential" not in user_settings:
        return ServiceBusAdministrationClient.from_connection_string(url, **options)
    namespace = user_settings.get("fully_qualified_namespace", url)
    return ServiceBusAdministrationClient(
        namespace, user_settings["credential"], **options
    )
