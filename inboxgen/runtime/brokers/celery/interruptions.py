"""Requeues the interrupted tasks that Celery before 5.7 would acknowledge.

Those versions lack `acks_on_timeout`. Disabling `acks_on_failure_or_timeout` is not
enough, because Celery 5.4 then rejects the task without requeueing it.
"""

from importlib import import_module
from typing import Any

_INTERRUPTIONS = (
    import_module("celery.exceptions").TimeLimitExceeded,
    SystemExit,  # how billiard 4.3 reports a pool process that received SIGTERM
)


def requeue_when_interrupted(task: Any) -> None:
    """Extend the task's request class, which may be the application's own."""
    base: Any = import_module("celery.utils.imports").symbol_by_name(task.Request)

    # The pool decides which of the two is called first. Celery settles a task only
    # once, so its own acknowledgement then does nothing.
    def on_timeout(request: Any, soft: bool, timeout: float) -> None:
        if not soft:
            request.reject(requeue=True)
        base.on_timeout(request, soft, timeout)

    def on_failure(request: Any, exc_info: Any, *args: Any, **options: Any) -> None:
        if issubclass(exc_info.type, _INTERRUPTIONS):
            request.reject(requeue=True)
        base.on_failure(request, exc_info, *args, **options)

    methods = {"on_timeout": on_timeout, "on_failure": on_failure}
    task.Request = type("RequeuingRequest", (base,), methods)
