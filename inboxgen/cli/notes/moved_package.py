"""Warn of a package that seems to have moved without its spec."""

from inboxgen.diagnostics import Location, Notice
from inboxgen.repository.history.orphans import valid_locks
from inboxgen.repository.plan.decisions import Action
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.reading import search_text
from inboxgen.repository.tree import walk_repository
from inboxgen.runtime.support.shell import quote
from inboxgen.spec.paths import absolute, relative, repository_root

_MODELS = "models.py"  # Every package has this module.


def moved_package_warnings(plan: Plan) -> list[Notice]:
    """Name each directory that may hold the package which this run creates again. It could also be a mere copy."""
    if plan.previous is None:
        return []
    package = str(plan.previous.package)
    models = next((step for step in plan.steps if step.path == f"{package}/{_MODELS}"), None)
    if not (models and models.action is Action.CREATE and models.new):
        return []
    shown = plan.repository.shown
    return [
        Notice(
            Location(plan.spec_path),
            f"the spec's package is {shown(package)}, but your code may use {shown(path)}\n"
            f"  fix: if you moved it there, set `package: {path}` in the spec, correct any old module name in "
            f"`app` and `import_name`, and run `inboxgen new {quote(plan.spec_path)} --configure`",
        )
        for path in _unrecorded_packages(plan, header=models.new.partition("\n")[0])
    ]


def _unrecorded_packages(plan: Plan, header: str) -> list[str]:
    """Return the directories whose models have `header`, which names the spec, and are not in any lock file."""
    root = absolute(plan.repository.root)
    recorded = {absolute(path.parent / entry.path) for path, lock in valid_locks(root) for entry in lock.entries}
    found = (folder / _MODELS for folder, _, files in walk_repository(repository_root(root)) if _MODELS in files)
    return [relative(root, path.parent) for path in found if path not in recorded and header in search_text(path)]
