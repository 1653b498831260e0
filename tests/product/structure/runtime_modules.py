"""The syntax tree and the imports of each module of the runtime."""

import ast

from inboxgen.targets.package.core import RUNTIME

# The runtime's folders, from the top layer down.
LAYERS = (
    "brokers",
    "webhooks",
    "outbox",
    "worker",
    "dead_letters",
    "deliveries",
    "operations",
    "testing",
    "batches",
    "ignore_older",
    "external_effects",
    "telemetry",
    "decoding",
    "cli",
    "caller",
    "application",
    "consume",
    "guards",
    "callbacks",
    "services",
    "sessions",
    "engines",
    "inbox",
    "tables",
    "support",
    "claims",
)
MODULES = {
    path.relative_to(RUNTIME).as_posix(): ast.parse(path.read_text(encoding="utf-8"))
    for path in sorted(RUNTIME.rglob("*.py"))
}


def imports(name):
    """Yield the dotted name of everything that a module imports. Names inside the runtime start with a dot."""
    for node in ast.walk(MODULES[name]):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            folders = ["", *name.split("/")][: -node.level] if node.level else []
            assert folders or not node.level, f"{name} imports from the generated package"
            origin = [*folders, node.module] if node.module else folders
            yield from (".".join([*origin, alias.name]) for alias in node.names)
