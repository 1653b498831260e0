"""Markers for the cases that need not run on every adapter."""

import pytest

# Each of these runs the same transport as another adapter, with the other API.
# Choose `each_transport` only for a behavior that does not depend on threads, tasks or the kind of queue.
TWINS = (
    "dramatiq-async",
    "kafka-async",
    "lambda-fifo-async",
    "sqs-fifo-async",
    "webhook-fastapi-sync",
    "webhook-worker-async",
)
each_transport = pytest.mark.adapters("*", without=TWINS)

# For a behavior in which no broker's own code takes part: one sync worker, and one async worker.
each_api = pytest.mark.adapters("rabbitmq4-pika", "redis")
