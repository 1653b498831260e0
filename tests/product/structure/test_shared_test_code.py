"""Code that several test modules need is in a support module or in a `conftest.py`."""

import ast
import re

import pytest

from tests.support.tiers import TESTS

# Parsing only the modules that match saves seconds.
MAY_IMPORT_TESTS = re.compile(r"^ *((from|import) .*\btest_|test_\w+( as \w+)?,)", re.MULTILINE)


def helpers_from_test_modules(source):
    """Return the names that `source` takes from test modules, except test functions, which it may run again."""
    if not MAY_IMPORT_TESTS.search(source):
        return []
    nodes = list(ast.walk(ast.parse(source)))
    names = []
    modules = set()
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and is_test(node.module or ""):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.Import | ast.ImportFrom):
            modules.update(alias.asname or alias.name for alias in node.names if is_test(alias.name))
    names += [node.attr for node in nodes if isinstance(node, ast.Attribute) and ast.unparse(node.value) in modules]
    return [name for name in names if not is_test(name)]


def is_test(dotted_name):
    return dotted_name.rpartition(".")[2].startswith("test_")


def test_no_helper_is_imported_from_a_test_module():
    found = [
        f"{path.relative_to(TESTS).as_posix()}: {name}"
        for path in sorted(TESTS.rglob("*.py"))
        for name in helpers_from_test_modules(path.read_text(encoding="utf-8"))
    ]
    assert found == [], "move these names to a support module, or to conftest.py if they are fixtures"


@pytest.mark.parametrize(
    "source",
    [
        "from tests.test_orders import SPEC",
        "def spec():\n    from .test_orders import SPEC",
        "from tests import test_orders\ntest_orders.test_paid(test_orders.SPEC)",
        "from tests import (\n    test_orders as orders,\n)\norders.SPEC",
        "import tests.test_orders\ntests.test_orders.SPEC",
    ],
    ids=["name", "relative", "module", "alias", "dotted"],
)
def test_each_form_of_import_is_found(source):
    assert helpers_from_test_modules(source) == ["SPEC"]
