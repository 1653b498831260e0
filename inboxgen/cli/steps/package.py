"""The edits that a misplaced or changed `package` requires."""

from __future__ import annotations

import re

from inboxgen.model import Inbox
from inboxgen.repository.application.settings import read_application
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.revisions.env_script import ENV
from inboxgen.repository.tree import read_file
from inboxgen.runtime.shell import quote
from inboxgen.spec.normal import from_normal_form


def location_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """Name a better `package` if a new one is next to the spec, but the application is imported from elsewhere."""
    if plan.before or plan.environment is None or len(inbox.package.parts) > 1:
        return []
    application = read_application(plan.repository.root)
    if application.import_root in ("", "."):
        return []
    settings = f"`package: {application.package or application.import_root}/{inbox.package}`"
    if application.import_name:
        settings += f" and `import_name: {application.import_name}.{inbox.package}`"
    return [
        f"set {settings} in the spec and run `inboxgen new {quote(plan.spec)}` again, unless Alembic and your "
        f"application can import {inbox.module}: your own code is imported from "
        f"{plan.repository.shown(application.import_root)}"
    ]


def package_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """Name the package's new import name and its test's new variable."""
    previous = _before_rename(inbox, plan)
    if previous is None:
        return []
    env = env_with_old_import(inbox, plan)
    places = f"{env} and your code" if env else "your code"
    steps = [f"in {places}: change the imports of `{previous.module}` to `{inbox.module}`"]
    if previous.layout.has_test and inbox.layout.has_test and previous.test_variable != inbox.test_variable:
        steps.append(
            f"set {inbox.test_variable} instead of {previous.test_variable}, locally and in CI, "
            "or the generated test is skipped"
        )
    return steps


def env_with_old_import(inbox: Inbox, plan: Plan) -> str | None:
    """Return the path of env.py if it imports the package by the name that this run replaces.

    That import must be changed. With a second one next to it, Alembic would still fail.
    """
    previous = _before_rename(inbox, plan)
    if previous is None or plan.environment is None:
        return None
    path = f"{plan.environment.script_folder}/{ENV}"
    text = read_file(plan.repository.locate(path)).text or ""
    has_import = re.search(rf"^\s*(from|import) {re.escape(previous.module)}\b", text, re.MULTILINE)
    return plan.repository.shown(path) if has_import else None


def _before_rename(inbox: Inbox, plan: Plan) -> Inbox | None:
    """Return the previously generated inbox if `package` has changed, and the import name with it."""
    if not plan.generated_spec:
        return None
    previous = from_normal_form(plan.generated_spec)
    return previous if previous.package != inbox.package and previous.module != inbox.module else None
