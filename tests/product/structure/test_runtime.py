"""The rules that let the runtime's modules be copied unchanged."""

import ast

from tests.product.structure.runtime_modules import MODULES
from tests.support import derive_sync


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


def test_sync_folder_is_up_to_date():
    assert derive_sync.committed() == derive_sync.derived(), "run python -m tests.support.derive_sync"


def test_runtime_does_not_import_the_generator():
    assert [name for name in MODULES if any(found.split(".")[0] == "inboxgen" for found in imports(name))] == []


def test_no_package_imports_its_submodules():
    """Otherwise importing one module of a folder would copy the others."""
    for name in MODULES:
        if name.endswith("__init__.py"):
            own_prefix = "." + name.removesuffix("__init__.py").replace("/", ".")
            assert [found for found in imports(name) if found.startswith(own_prefix)] == [], name
