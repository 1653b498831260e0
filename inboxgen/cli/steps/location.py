"""The advice for a new package in a directory from which the application is not imported."""

import posixpath

from inboxgen.diagnostics.fixes import Rerun
from inboxgen.model import Inbox
from inboxgen.repository.application.settings import Location, read_location
from inboxgen.repository.plan.planner import Plan
from inboxgen.spec.paths import absolute, stays_inside
from inboxgen.targets.alembic import INI, search_path


def location_steps(inbox: Inbox, plan: Plan, *, configure: bool) -> list[str]:
    """Name the `package` that `init` would choose, and the command that moves the new package there."""
    application = _application_elsewhere(inbox, plan)
    if application is None:
        return []
    edits = f"{_settings(inbox, application)} in the spec"
    created_environment = inbox.migrations.enabled and plan.environment is None
    if created_environment:  # Its alembic.ini and env.py refer to the package where it is now.
        ini = plan.repository.shown(INI)
        edits += f", and `prepend_sys_path = {search_path(application.import_root)}` in {ini},"
    rerun = Rerun(plan.spec_path)
    if configure or created_environment:
        rerun = rerun.adding("--configure")
    return [f"set {edits} and run `{rerun}` again, {_unless(inbox, plan, application)}"]


def location_note(inbox: Inbox, plan: Plan) -> str:
    """Give the same advice for a dry run, after which nothing has to move."""
    application = _application_elsewhere(inbox, plan)
    if application is None:
        return ""
    return f"note: set {_settings(inbox, application)} in the spec, {_unless(inbox, plan, application)}\n"


def _application_elsewhere(inbox: Inbox, plan: Plan) -> Location | None:
    """Return the application's location if it and a new package need different directories on `sys.path`."""
    if plan.previous or inbox.layout.import_name:  # The author has stated how the package is imported.
        return None
    root = plan.repository.root
    try:
        application = read_location(root)
    except OSError:  # The advice is optional.
        return None
    if not application.import_root or absolute(root / application.import_root) == absolute(root / inbox.import_root):
        return None
    package = _package(inbox, application)
    return application if package != str(inbox.package) and stays_inside(package, root) else None


def _package(inbox: Inbox, application: Location) -> str:
    return posixpath.normpath(f"{application.package or application.import_root}/{inbox.package.name}")


def _settings(inbox: Inbox, application: Location) -> str:
    settings = f"`package: {_package(inbox, application)}`"
    if application.import_name:
        settings += f" and `import_name: {application.import_name}.{inbox.package.name}`"
    return settings


def _unless(inbox: Inbox, plan: Plan, application: Location) -> str:
    importers = "Alembic and your application" if plan.environment else "your application"
    folder = plan.repository.shown(application.import_root)
    return f"unless {importers} can import {inbox.module}: your own code is imported from {folder}/"
