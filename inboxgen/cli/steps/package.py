"""The edits that a changed `package` requires."""

from inboxgen.model import Inbox
from inboxgen.repository.configure.old_import import import_change, old_import
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.reading import read_text
from inboxgen.repository.revisions.env_script import ENV


def package_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """Name the package's new import name and its test's new variable."""
    previous = _before_rename(inbox, plan)
    old_name = old_name_in_env(inbox, plan)
    env = plan.repository.shown(f"{plan.environment.script_folder}/{ENV}") if plan.environment else ""
    steps = []
    if old_name and not (previous and previous.module == old_name):
        steps.append(f"in {env}: {import_change(old_name, inbox.module)}")
    if previous is None:
        return steps
    places = f"{env} and your code" if previous.module == old_name else "your code"
    steps.append(f"in {places}: {import_change(previous.module, inbox.module)}")
    if previous.layout.has_test and inbox.layout.has_test and previous.test_variable != inbox.test_variable:
        steps.append(
            f"set {inbox.test_variable} instead of {previous.test_variable}, locally and in CI, "
            "or the generated test does not use your database"
        )
    return steps


def old_name_in_env(inbox: Inbox, plan: Plan) -> str | None:
    """Return the name by which env.py imports the package, if a changed `package` has replaced it.

    That import must be changed. With a second one next to it, Alembic would still fail.
    """
    if plan.environment is None:
        return None
    text = read_text(plan.repository.locate(f"{plan.environment.script_folder}/{ENV}"))
    return old_import(text, inbox.module, plan.after.renamed)


def is_new_inbox_moved(inbox: Inbox, plan: Plan) -> bool:
    """Return whether this run moves the package of an inbox that has only its first revision."""
    if not plan.previous or plan.after.earlier.head:
        return False
    return plan.previous.package != inbox.package


def _before_rename(inbox: Inbox, plan: Plan) -> Inbox | None:
    """Return the previously generated inbox if `package` has changed, and the import name with it."""
    previous = plan.previous
    return previous if previous and previous.package != inbox.package and previous.module != inbox.module else None
