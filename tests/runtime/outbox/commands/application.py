"""The `send` functions of the relay's process. Importing this module sets up OpenTelemetry for the whole process."""

import asyncio
import atexit
import threading

from opentelemetry import metrics
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader

from tests.runtime.outbox.commands.context import IS_ENTERED

READER = InMemoryMetricReader()
metrics.set_meter_provider(MeterProvider([READER]))


def send_sync(message):
    if message.to == "hanging":
        print("send is hanging")
        threading.Event().wait()
    if message.type == "Rejected":
        raise ValueError("the mailbox is full")
    print(f"sent {message.id}, in context: {IS_ENTERED.get()}")


async def send_async(message):
    if message.to == "hanging":
        print("send is hanging")
        await asyncio.Event().wait()
    send_sync(message)


@atexit.register
def print_metrics():
    data = READER.get_metrics_data()
    for metric in data.resource_metrics[0].scope_metrics[0].metrics if data else ():
        for point in metric.data.data_points:
            print(metric.name, point.attributes["destination"], point.attributes["outcome"], point.value)
