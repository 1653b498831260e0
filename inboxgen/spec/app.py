"""Validates `app`, the import paths of the application's own objects."""

from inboxgen.model.inbox import App
from inboxgen.runtime.application.factory_call import literal_arguments
from inboxgen.spec.messages import check_import_path
from inboxgen.spec.report import Report
from inboxgen.spec.shape import Spec


def app(spec: Spec, report: Report) -> App | None:
    """Return the application's settings, or None if the spec has no `app` or only `app.metadata`."""
    if spec.app is None:
        return None
    paths = {name: path for name, path in spec.app if isinstance(path, str) and path}
    for name, path in paths.items():
        check_import_path(report, ("app", name), path.partition("(")[0])
    if "(" in paths.get("flask", ""):
        _check_factory_call(report, paths["flask"])
    has_metadata = bool(paths.pop("metadata", None))
    if not paths and has_metadata:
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


def _check_factory_call(report: Report, call: str) -> None:
    try:
        literal_arguments(call)
    except ValueError:
        what = f"`{call}` is not a call whose arguments are Python literals"
        fix = "write it like `shop:create_app('production', debug=False)`, or name a function without arguments"
        report.value(("app", "flask"), "E209", what, fix=fix)
