"""Generated code has none of the faults that a team's older or stricter linters reported."""

import ast
import re

import pytest

from inboxgen.spec import load
from inboxgen.targets import render_tree
from inboxgen.targets.package.core import RUNTIME
from inboxgen.targets.rendering.formatting import LINE_LENGTH
from tests.support.golden import SHOWCASE, SNAPSHOTS

# mypy 1.9 does not know the defaults of these type parameters.
ARGUMENT_COUNTS = {"Generator": 3, "AsyncGenerator": 2}
HEAD = "inbox: orders\ndialects: [postgresql, sqlite]\nconsumers: [credit]\n"
LONG_PACKAGE = "a_rather_long_project_name/with_a_long_subpackage/customer_order_notifications_inbox"


def test_generators_have_all_their_type_arguments():
    complete = set()
    for path in (path for folder in (RUNTIME, SHOWCASE, SNAPSHOTS) for path in folder.rglob("*.py")):
        text = path.read_text(encoding="utf-8")
        for name, start in ((found[1], found.end()) for found in re.finditer(r"\b((?:Async)?Generator)\[", text)):
            assert count_arguments(text[start:]) == ARGUMENT_COUNTS[name], path
            complete.add(name)
    assert complete == ARGUMENT_COUNTS.keys()


def count_arguments(text):
    """Count the items up to the bracket that closes a subscript. A snapshot may have newer syntax than we can parse."""
    depth = count = 1
    for token in re.finditer(r"[][]|,(?!\s*\])", text):
        depth += {"[": 1, "]": -1, ",": 0}[token[0]]
        count += token[0] == "," and depth == 1
        if depth == 0:
            return count
    raise AssertionError("the subscript is not closed")


@pytest.mark.parametrize("settings", ["runtime: none", "transaction: caller", "transaction: managed"])
def test_docstring_of_the_test_fits_with_a_long_package_name(tmp_path, settings):
    spec = tmp_path / "orders.yaml"
    module = LONG_PACKAGE.replace("/", ".")
    spec.write_text(f"{HEAD}{settings}\nmigrations: none\npackage: {LONG_PACKAGE}\nimport_name: {module}\n")
    (test,) = (file for file in render_tree(load(spec), None, None).files if file.path.startswith("tests/"))
    docstring = ast.parse(test.text).body[0]
    assert max(map(len, test.text.splitlines()[docstring.lineno - 1 : docstring.end_lineno])) <= LINE_LENGTH
