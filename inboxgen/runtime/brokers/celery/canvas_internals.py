"""Lets a chain or chord be sent more than once.

Celery stores ids that it invents in the object that it sends, and uses them again for
the next send: 5.7 the id of a chain's last task, and 5.6 those of a chord's header. A
worker cannot distinguish that from a deliberate resend, and would skip the task.
Celery has no setting or signal for this, so its methods are wrapped.
"""

from collections.abc import Callable, Iterable, Mapping
from functools import wraps
from importlib import import_module
from typing import Any

from ...claims.sqlalchemy_internals import require_names

canvas: Any = import_module("celery.canvas")  # Celery has no type annotations
require_names(canvas, "_chain", library="Celery", purpose="give each chain new ids")


def send_copies(task_names: Iterable[str]) -> None:
    """Make this process send a copy of a workflow that would keep such a task's id.

    A copy has the ids that the application has set or frozen.
    """
    names = set(task_names)
    _copy_if(canvas._chain, lambda chain: bool(names & _last_tasks(chain)))
    # Looking into a lazy header would consume it, and Celery stores no ids in one.
    _copy_if(
        canvas.chord,
        lambda chord: type(chord.tasks) is list and bool(names & _all_tasks(chord)),
    )


def _copy_if(workflow_class: Any, needs_copy: Callable[[Any], bool]) -> None:
    send = workflow_class.apply_async

    @wraps(send)
    def send_copy(workflow: Any, /, *args: Any, **options: Any) -> Any:
        if not needs_copy(workflow):
            return send(workflow, *args, **options)
        copy = workflow.clone()
        # The clone of a chain lacks these two.
        copy.update(args=workflow.args, immutable=workflow.immutable)
        return send(copy, *args, **options)

    workflow_class.apply_async = send_copy


def _last_tasks(signature: Mapping[str, Any]) -> set[str]:
    """Return the names of the tasks with which a workflow ends."""
    parts = _parts(signature)
    if parts is None:
        return {signature["task"]}
    if signature["subtask_type"] == "group":
        return set[str]().union(*map(_last_tasks, parts))
    for part in reversed(parts):
        if names := _last_tasks(part):  # Celery skips an empty step.
            return names
    return set()


def _all_tasks(signature: Mapping[str, Any]) -> set[str]:
    parts = _parts(signature)
    if parts is None:
        return {signature["task"]}
    return set[str]().union(*map(_all_tasks, parts))


def _parts(signature: Mapping[str, Any]) -> list[Any] | None:
    """Return a workflow's signatures in their order, or None for a single task."""
    match signature.get("subtask_type"):
        case "chain" | "group":
            return _as_list(signature["kwargs"]["tasks"])
        case "chord":
            header, body = signature["kwargs"]["header"], signature["kwargs"]["body"]
            return [*_as_list(header), *_as_list(body or ())]
        case _:
            return None


def _as_list(signatures: Any) -> list[Any]:
    return [signatures] if isinstance(signatures, Mapping) else list(signatures)
