"""Distinguishes a task's cancellation from a CancelledError that it only received."""

from asyncio import current_task


def is_being_cancelled() -> bool:
    """Return whether the running task, if there is one, has been asked to stop."""
    try:
        task = current_task()
    except RuntimeError:  # sync code, which ran an event loop of its own
        return False
    return task is not None and task.cancelling() > 0
