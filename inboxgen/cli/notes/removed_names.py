"""List the public names that a run removes. Handlers are imported late, so their imports fail only at a delivery."""

import ast
from collections.abc import Mapping

from inboxgen.model import Inbox
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.syntax import parse_or_empty

PUBLIC_NAMES = {
    "batches": {"MarkersCommitted"},
    "decoding": {"Delivery", "Undecodable"},
    "external": {"Claim", "LeaseLost", "NotApplied"},
    "faults": {"Fault"},
    "models": {"include_in_create_all", "with_inbox"},
    "operations.pooling": {"connect_args_for"},
    "outbox": {"OutgoingMessage", "publish", "relay_once"},
    "testing": {"include_in_create_all", "run_worker", "sessions_in", "simulate_commits"},
    "transport": {"add_actors", "add_tasks", "sqs_handler", "webhooks"},
    "webhook.settings": {"required_list", "required_setting"},
    "wiring": {"check_wiring"},
}
"""The names in submodules that the manual declares public."""

MODULES_WITH_PUBLIC_CLASSES = ("column_types", "messages", "models")


def removed_names_warning(inbox: Inbox, plan: Plan) -> str:
    """Return the warning for this run, or an empty string."""
    listed = "".join(f"  - {loss}\n" for loss in interface_losses(inbox, plan))
    return f"warning: update any code that uses what the package loses:\n{listed}" if listed else ""


def interface_losses(inbox: Inbox, plan: Plan) -> list[str]:
    """Describe the removed names of each module, and the one extra that has no name."""
    if not (plan.previous and plan.changes):
        return []
    previous = plan.previous
    old_files = {step.path: step.old for step in plan.changes}
    new_files = {step.path: step.new for step in plan.steps}

    def removed_from(submodule: str) -> set[str]:
        names = _public_names(old_files, previous, submodule)
        return names - _public_names(new_files, inbox, submodule) if names else names

    exports = removed_from("")
    removed = {previous.module: exports}
    for submodule in sorted({*PUBLIC_NAMES, *MODULES_WITH_PUBLIC_CLASSES}):
        removed[f"{previous.module}.{submodule}"] = removed_from(submodule) - exports
    losses = [f"these names in {module}: {', '.join(sorted(names))}" for module, names in removed.items() if names]
    functions = sorted(_scope_users(previous) & _scope_users(inbox))
    if functions and inbox.standalone and previous.scoped_sessions and not inbox.scoped_sessions:
        losses.append(f"support for a scoped_session in {' and '.join(functions)}")
    return losses


def _scope_users(inbox: Inbox) -> set[str]:
    """Return the package's functions that need the extra to accept a scoped session. `claim_*` does not."""
    functions = set() if inbox.caller_transaction else {"consume_*"}
    return functions | {"service_session"} if inbox.service_session else functions


def _public_names(files: Mapping[str, str | None], inbox: Inbox, submodule: str) -> set[str]:
    """Return the public names of a submodule, or of the package itself if `submodule` is empty."""
    path = inbox.package.joinpath(*submodule.split("."))
    source = files.get(f"{path}/__init__.py") or files.get(f"{path}.py") or ""
    public: set[str] = set()
    defined: set[str] = set()
    for statement in parse_or_empty(source).body:
        match statement:
            case ast.Assign(targets=[ast.Name(id="__all__")], value=ast.List(elts=items)) if not submodule:
                public.update(str(item.value) for item in items if isinstance(item, ast.Constant))
            case ast.ClassDef(name=name) if submodule in MODULES_WITH_PUBLIC_CLASSES:
                public.add(name)
            case ast.Assign(targets=[ast.Name(id=name)]) if submodule == "messages":  # The user's own class.
                public.add(name)
            case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
                defined.add(name)
            case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
                defined.add(name)
            case ast.ImportFrom(names=aliases):
                defined.update(alias.asname or alias.name for alias in aliases)
                if not submodule or submodule in MODULES_WITH_PUBLIC_CLASSES:
                    public.update(alias.name for alias in aliases if alias.asname == alias.name)
    public |= defined.intersection(PUBLIC_NAMES.get(submodule, ()))
    return {name for name in public if not name.startswith("_")}
