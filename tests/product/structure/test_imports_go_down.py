"""Architecture rules: a layer imports only from the layers below it, and every template is used."""

import ast
import re
from collections.abc import Iterator
from graphlib import TopologicalSorter
from pathlib import Path

import inboxgen
from inboxgen.dialects import DATABASES
from inboxgen.dialects.drivers import DRIVERS
from inboxgen.model import Dialect
from inboxgen.repository.generator import RENDERING

PACKAGE = Path(inboxgen.__file__).parent
TEMPLATES = PACKAGE.parent / "templates"

# From top to bottom. A module may import from its own layer and from all layers below it.
LAYERS = (
    ("__main__", "cli"),
    ("pipeline",),
    ("targets",),
    ("lint",),
    ("adoption",),
    ("repository", "verification"),
    ("changes", "schema"),
    ("spec",),
    ("brokers", "dialects"),
    ("model", "names"),
    ("diagnostics", "runtime", "testing"),
    ("__init__",),
)
LAYER = {component: number for number, components in enumerate(LAYERS) for component in components}
# The runtime has rules of its own. See test_runtime.py.
MODULES = [path for path in sorted(PACKAGE.rglob("*.py")) if not path.is_relative_to(PACKAGE / "runtime")]


def name_of(module: Path) -> str:
    return module.relative_to(PACKAGE).as_posix()


def component(module: Path) -> str:
    return module.relative_to(PACKAGE).with_suffix("").parts[0]


def imported_components(module: Path) -> Iterator[str]:
    for node in ast.walk(ast.parse(module.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            assert not node.level, f"{name_of(module)} imports relatively"
            # In `from inboxgen import spec`, the component is the imported name rather than the module.
            names = [f"{node.module}.{alias.name}" for alias in node.names]
        else:
            continue
        for name in names:
            first, _, rest = name.partition(".")
            if first == "inboxgen" and rest:
                found = rest.partition(".")[0]
                yield found if found in LAYER else "__init__"


def test_imports_go_down() -> None:
    upward = [
        f"{name_of(module)} imports {other}"
        for module in MODULES
        for other in imported_components(module)
        if LAYER[other] < LAYER[component(module)]
    ]
    assert upward == []


def test_repository_has_no_import_cycle() -> None:
    """Imports that only type checkers follow count too."""
    imports = {
        name_of(module)
        .removesuffix(".py")
        .replace("/", "."): re.findall(r"from inboxgen\.(repository[\w.]+)", module.read_text(encoding="utf-8"))
        for module in (PACKAGE / "repository").rglob("*.py")
    }
    order = list(TopologicalSorter(imports).static_order())  # raises CycleError
    assert order.index("repository.plan.core_changes") < order.index("repository.plan.planner")


def test_every_component_has_its_layer() -> None:
    assert {component(module) for module in MODULES} <= LAYER.keys()


def test_only_the_cli_reads_arguments_or_exits() -> None:
    for module in MODULES:
        if component(module) not in ("cli", "__main__"):
            text = module.read_text(encoding="utf-8")
            assert "sys.argv" not in text and "sys.exit" not in text and not re.search(r"\bprint\(", text), name_of(
                module
            )


def test_changes_layer_mentions_no_dialect() -> None:
    """Database-specific steps belong in dialects/, so that adding a database only adds a subpackage."""
    for module in MODULES:
        if component(module) == "changes":
            tree = ast.parse(module.read_text(encoding="utf-8"))
            named = {node.attr for node in ast.walk(tree) if isinstance(node, ast.Attribute)} & set(Dialect.__members__)
            titles = [
                database.title
                for database in DATABASES.values()
                if any(database.title in t for t in string_constants(tree))
            ]
            assert not (named or titles), f"{name_of(module)} names {sorted(named) + titles}"


def string_constants(tree: ast.AST) -> Iterator[str]:
    """Yield the string constants that are not docstrings."""
    documented = (ast.Module, ast.ClassDef, ast.FunctionDef)
    docstrings = {ast.get_docstring(node, clean=False) for node in ast.walk(tree) if isinstance(node, documented)}
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and node.value not in docstrings:
            yield node.value


def test_only_adoption_uses_sqlglot() -> None:
    users = {
        component(module) for module in MODULES if "sqlglot" in module.read_text(encoding="utf-8").split("\n\n\n")[0]
    }
    assert users <= {"adoption"}


def test_every_template_is_used() -> None:
    """A template is referenced by its full path, or by its module name in the generated package."""
    code = "\n".join(module.read_text(encoding="utf-8") for module in MODULES)
    templates = [path for path in TEMPLATES.rglob("*") if path.is_file()]
    assert templates
    lines = [line for path in templates for line in path.read_text(encoding="utf-8").splitlines()]
    code += "\n".join(line for line in lines if re.search("{% (include|import|from) ", line))
    for path in templates:
        name = path.relative_to(TEMPLATES).as_posix()
        stem = name.removeprefix("package/").removesuffix(".py.j2")
        parts = stem.rpartition("/")
        known = (name, f'"{stem}"', f'"{parts[0]}/{{' if parts[0] else f'"{stem}"')
        assert any(text in code for text in known), f"{name} is rendered nowhere"


def test_the_generators_hash_covers_all_that_affects_the_output() -> None:
    """After a change of any other module, `check` would pass stale files without rendering them."""
    only_read_or_print = {"__main__", "cli", "lint", "adoption", "verification", "diagnostics", "testing"}
    # `__init__` has only the version, which the runtime repeats.
    assert {Path(name).stem for name in RENDERING} == LAYER.keys() - only_read_or_print - {"__init__"}
    assert [name for name in RENDERING if not (PACKAGE / name).exists()] == []


def test_each_driver_has_one_fault_module() -> None:
    """The classifier dispatches on the driver, so a second module for one driver would be unreachable."""
    for driver in DRIVERS.values():
        assert len({DATABASES[dialect].fault_module for dialect in driver.dialects}) == 1, driver.name
