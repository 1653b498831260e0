"""Process a Celery task. Start it with `celery -A on_celery worker`."""

# Celery has no type information.
# mypy: disable-error-code="import-untyped, untyped-decorator"

import time
from contextlib import suppress
from typing import Any

from celery import Celery
from celery.exceptions import Reject, SoftTimeLimitExceeded

import settings
from payments import credit

app = Celery(broker=settings.URL)
app.conf.task_default_queue = settings.SOURCE


@app.task(
    # By default, Celery acknowledges a task before it runs.
    acks_late=True,
    # By default, it acknowledges a task whose process was killed.
    reject_on_worker_lost=True,
    # By default, it acknowledges a task that reaches its hard time limit.
    acks_on_failure_or_timeout=False,
    # With `task_track_started`, it drops each task while the result backend is down.
    track_started=False,
)
def receive(event: dict[str, Any]) -> None:
    try:
        credit(event)
    except Exception as error:
        # The broker redelivers at once. A soft time limit can expire during the pause.
        with suppress(SoftTimeLimitExceeded):
            time.sleep(settings.RETRY_SECONDS)
        # Any other exception drops the task, even with the options above.
        # So does a reason that the pool cannot pickle, such as the error itself.
        raise Reject(type(error).__name__, requeue=True) from error
