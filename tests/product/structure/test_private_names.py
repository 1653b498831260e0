"""The runtime uses other libraries' private names only in modules named `*_internals.py`."""

import ast
import re

import pytest

from tests.product.structure.runtime_modules import MODULES

PRIVATE = re.compile(r"_(?!\w*__$)\w+")
NAMED_TUPLE_MEMBERS = {"_asdict", "_fields", "_make", "_replace"}
OWN_OBJECTS = {"self", "cls", "super()"}
# Attributes of another instance of the class that reads them.
OWN_ATTRIBUTES = {("commands/probe/builder.py", "_repeat")}


def names_of_others(tree):
    """Yield the names that a module imports from libraries, or looks up on objects other than its own."""
    for node in ast.walk(tree):
        match node:
            case ast.Attribute(value=owner, attr=name) if name.startswith("_"):
                if ast.unparse(owner) not in OWN_OBJECTS:
                    yield name
            case ast.Call(func=ast.Name(id="getattr" | "hasattr" | "setattr"), args=[_, ast.Constant(value=name), *_]):
                yield name
            case ast.Import() | ast.ImportFrom(level=0):
                for path in (getattr(node, "module", ""), *(alias.name for alias in node.names)):
                    yield from path.split(".")


def private_names(tree):
    return set(filter(PRIVATE.fullmatch, names_of_others(tree))) - NAMED_TUPLE_MEMBERS


def test_private_names_are_only_in_the_designated_modules():
    ordinary = [module for module in MODULES if not module.endswith("_internals.py")]
    assert {(module, name) for module in ordinary for name in private_names(MODULES[module])} == OWN_ATTRIBUTES


@pytest.mark.parametrize(
    "source",
    ["self._session._name = 1", "getattr(pool, '_name', None)", "from library import _name", "import library._name"],
)
def test_each_kind_of_use_is_found(source):
    assert private_names(ast.parse(source)) == {"_name"}
