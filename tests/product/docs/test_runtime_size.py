"""Check the sizes that the runtime's guide gives for the copy in `_core/`."""

import re

import pytest

from tests.support.pages import prose, snippets
from tests.support.trees import generate, tree


def stated_size(case):
    """Return the number in the page's words "about N lines", where `case` follows them."""
    (size,) = re.findall(rf"about ([\d,]+) lines {case}", " ".join(prose("runtime.md").split()))
    return int(size.replace(",", ""))


def rounded_size(folder):
    """Return the number of lines in a tree's copy of the runtime, to the nearest 500."""
    (core,) = folder.glob("*/_core")
    return round(sum(module.read_bytes().count(b"\n") for module in core.rglob("*.py")) / 500) * 500


@pytest.fixture(scope="module")
def guide_tree(tmp_path_factory):
    folder = tmp_path_factory.mktemp("runtime_guide")
    generate(snippets("runtime.md", "yaml")[0].encode(), "orders.yaml", folder)
    return folder


def test_size_for_the_smallest_spec():
    assert stated_size("for the smallest spec") == rounded_size(tree("smallest"))


def test_size_with_a_worker(guide_tree):
    assert stated_size("with a worker and a dead-letter table") == rounded_size(guide_tree)
