"""Validates `app`, the import paths of the application's own objects."""

from __future__ import annotations

from inboxgen.model.inbox import App
from inboxgen.spec.messages import check_import_path
from inboxgen.spec.report import Report
from inboxgen.spec.shape import Spec


def app(spec: Spec, report: Report) -> App | None:
    """Return the application's settings, or None if the spec has no `app` or only `app.metadata`."""
    if spec.app is None:
        return None
    paths = {name: path for name, path in spec.app if path}
    for name, path in paths.items():
        check_import_path(report, ("app", name), path)
    if paths.pop("metadata", None) and not paths:
        return None
    settings = App(**paths)
    if "." in settings.session_name:
        report.value(
            ("app", "session_class"),
            "E209",
            f"`{settings.session_class}` is not a top-level class, so annotations cannot import it",
            fix="name the module that defines the class, as in `sqlmodel:Session`",
        )
    return settings


def app_metadata(spec: Spec) -> str:
    """Return the path of the application's metadata, or "" if the inbox has its own."""
    return (spec.app.metadata or "") if spec.app else ""
