"""The rules that let the runtime's modules be copied unchanged."""

import ast
import builtins
import re
import zlib
from inspect import isclass

from inboxgen.runtime.claims import shared_state
from inboxgen.runtime.claims.hold import Hold
from inboxgen.runtime.dead_letters.attempts.stored_names import STORED_MODULES
from inboxgen.runtime.guards.call_stack import WRITERS
from inboxgen.targets.package.core import RUNTIME
from tests.product.structure.runtime_modules import MODULES, imports
from tests.support import derive_sync


def test_sync_twins_are_up_to_date():
    assert derive_sync.committed() == derive_sync.derived(), "run python -m tests.support.derive_sync"


def test_runtime_does_not_import_the_generator():
    assert [name for name in MODULES if any(found.split(".")[0] == "inboxgen" for found in imports(name))] == []


def test_no_package_imports_its_submodules():
    """Otherwise importing one module of a folder would copy the others."""
    for name in MODULES:
        if name.endswith("__init__.py"):
            own_prefix = "." + name.removesuffix("__init__.py").replace("/", ".")
            assert [found for found in imports(name) if found.startswith(own_prefix)] == [], name


def test_the_files_that_generated_comments_name_exist():
    templates = (RUNTIME.parents[1] / "templates").rglob("*.j2")
    named = {name for path in templates for name in re.findall(r"_core/([\w/]+\.py)", path.read_text(encoding="utf-8"))}
    assert named
    assert named - MODULES.keys() == set()


def top_level_definitions(*kinds):
    """Return the definitions of the runtime, without those of the sync twins."""
    sources = (tree for name, tree in MODULES.items() if not name.endswith("_sync.py"))
    return [node for tree in sources for node in tree.body if isinstance(node, kinds)]


def test_every_exception_has_a_stored_name():
    """A private exception is caught by the module that raises it, and so is never stored."""
    bases = [(node.name, {*map(ast.unparse, node.bases)}) for node in top_level_definitions(ast.ClassDef)]
    known = {name for name, value in vars(builtins).items() if isclass(value) and issubclass(value, BaseException)}
    exceptions = []
    while subclasses := [name for name, own_bases in bases if name not in known and own_bases & known]:
        exceptions += subclasses
        known.update(subclasses)
    assert sorted(name for name in exceptions if not name.startswith("_")) == sorted(STORED_MODULES)


def test_the_writers_that_the_call_stack_is_searched_for_exist():
    definitions = top_level_definitions(ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)
    assert WRITERS - {node.name for node in definitions} == set()


def test_only_a_hold_assigns_to_its_fields():
    assignments = [
        f"{name}: {ast.unparse(node)}"
        for name, tree in MODULES.items()
        for node in ast.walk(tree)
        if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
        if re.search(r"\b_?holds?\b", ast.unparse(node.value))
    ]
    assert assignments == []


def test_the_version_follows_the_names_that_the_copies_share():
    """A change to what one of them means needs a new version too."""
    constants = [node.value for tree in MODULES.values() for node in ast.walk(tree) if isinstance(node, ast.Constant)]
    keys = {value for value in constants if isinstance(value, str) and re.fullmatch(r"inboxgen_\w+", value)}
    methods = {name for name in dir(Hold) if not name.startswith("_")}
    checksum = zlib.crc32(" ".join(sorted(keys | methods)).encode())
    assert (shared_state.VERSION, checksum) == (2, 1352078847), "after a release, increase the version"
