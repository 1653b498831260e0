"""The app, on the broker and default queue in the environment. As is usual, it does not import its tasks."""

import os

from tests.brokers.transport.celery_worker import application

QUEUE = os.environ["CONTRACT_QUEUE"]
app = application(os.environ["CONTRACT_BROKER_URL"], QUEUE)
app.conf.update(
    imports=[f"{__package__}.tasks"],
    task_routes={"shop.routed": {"queue": f"{QUEUE}-routed"}, "orders.*": {"queue": QUEUE}},
    result_backend=os.environ.get("CONTRACT_RESULT_BACKEND"),
)
