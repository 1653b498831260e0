"""The runtime's folders are layers: each imports only from those below it. Imports inside functions count too."""

from graphlib import TopologicalSorter
from pathlib import Path

from tests.product.structure.runtime_modules import LAYERS, MODULES, imports


def imported_files(name):
    """Yield the runtime's files that a module imports."""
    for found in imports(name):
        if found.startswith("."):
            path = found[1:].replace(".", "/")
            origin, _, _ = path.rpartition("/")
            candidates = (f"{path}.py", f"{path}/__init__.py", f"{origin}.py", f"{origin}/__init__.py")
            yield next(candidate for candidate in candidates if candidate in MODULES)


def layer(name):
    return name.partition("/")[0]


GRAPH = {name: set(imported_files(name)) for name in MODULES if "/" in name}
IMPORTS = [(name, imported) for name, files in GRAPH.items() for imported in files]


def test_every_folder_is_a_layer():
    assert {layer(name) for name in GRAPH} == set(LAYERS)


def test_no_import_runs_upward():
    upward = [
        (name, imported) for name, imported in IMPORTS if LAYERS.index(layer(imported)) < LAYERS.index(layer(name))
    ]
    assert upward == []


def test_no_modules_form_a_cycle():
    order = list(TopologicalSorter(GRAPH).static_order())  # raises CycleError
    assert order.index("claims/inbox.py") < order.index("claims/hold.py") < order.index("claims/claim.py")


def test_no_twin_imports_a_twin_of_the_other_api():
    """A package has only the modules of its own API."""
    mixed = [pair for pair in IMPORTS if {name.rpartition("_")[2] for name in pair} == {"async.py", "sync.py"}]
    assert mixed == []


def test_the_folders_of_the_runtimes_tests_are_named_after_layers():
    tests = Path(__file__).parents[2] / "runtime"
    folders = {path.parent.name for path in tests.glob("*/__init__.py")}
    assert folders - set(LAYERS) == {"package"}  # That one tests the generated package as a whole.
