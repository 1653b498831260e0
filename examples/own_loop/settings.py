"""The settings of all loops, from environment variables."""

import os
import socket

DATABASE_URL = os.environ["DATABASE_URL"]
URL = os.environ["BROKER_URL"]
SOURCE = os.environ["SOURCE"]  # the topic, queue or stream
GROUP = f"{SOURCE}_credit"
INSTANCE = f"{socket.gethostname()}-{os.getpid()}"

# The pause after a failure.
RETRY_SECONDS = float(os.environ.get("RETRY_SECONDS", "1"))
# How long a silent instance keeps its messages on Kafka, NATS and Redis.
TIMEOUT_SECONDS = int(os.environ.get("TIMEOUT_SECONDS", "30"))
