"""Finds the Celery app whose settings and routes the relay uses."""

from importlib import import_module
from typing import Any

from ....deliveries.decisions import Unusable
from ....support.imports import import_setting
from ....support.text import describe

_SETTING = "outbox.celery_app"
celery: Any = import_module("celery")  # Celery has no type annotations


def default_app() -> Any:
    """Return an app that sends every task to the queue `celery`."""
    # The route allows every name, even if the process has imported a shared task.
    return celery.Celery(set_as_current=False, task_routes={"*": {}})


def load_app(path: str) -> Any:
    """Import the app at MODULE:NAME with its tasks, which can name their own queues."""
    app = import_setting(_SETTING, path)
    if not isinstance(app, celery.Celery):
        found = type(app).__name__
        raise Unusable(f"{_SETTING} {path} must be a Celery app, got {found}")
    try:
        app.loader.import_default_modules()
        app.finalize()
    except Exception as error:  # importing runs the application's code
        raise Unusable(
            f"cannot import the tasks of {_SETTING} {path}: {describe(error)}"
        ) from None
    if app.conf.task_always_eager:
        raise Unusable(
            f"{_SETTING} {path} has task_always_eager, so the relay would run the "
            "tasks itself and lose those that fail. Turn that setting off."
        )
    return app
