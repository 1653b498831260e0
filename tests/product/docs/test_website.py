"""The pages that website/ passes to Zensical. `.ci/run docs` builds them, and checks their links."""

import re

import pytest

from inboxgen.diagnostics.explain import codes, explain
from tests.support.pages import FENCED_BLOCK, blocks
from website import pages


def test_the_navigation_has_each_page_once():
    overview, *groups = pages.navigation(["errors.md"])
    listed = [name for group in groups for names in group.values() for name in names]
    assert sorted([*overview.values(), *listed]) == sorted([*pages.written(), "errors.md"])


def test_each_code_has_one_section_and_is_in_the_index():
    headings = re.findall(r"(?m)^### (\w+): ", FENCED_BLOCK.sub("", pages.explanations()["errors.md"]))
    assert sorted(headings) == [code for code in codes() if code.isupper()]


def test_the_explanations_keep_their_code():
    shown = blocks(pages.for_site("\n".join(pages.explanations().values())))
    assert [block for name in codes() for block in blocks(explain(name)) if block not in shown] == []


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("[keys](docs/keys.md#types)", "[keys](keys.md#types)"),
        ("[`[int]`](docs/keys.md)", "[`[int]`](keys.md)"),
        ("![A chart](docs/throughput.svg)", "![A chart](throughput.svg)"),
        ("[changes](CHANGELOG.md#0250)", "[changes](CHANGELOG.md#0250)"),
        ("See docs/keys.md#types.", "See [docs/keys.md#types](keys.md#types)."),
        ("[a spec](examples/orders.yaml)", "a spec (`examples/orders.yaml`)"),
        ("[`examples/orders.yaml`](examples/orders.yaml)", "`examples/orders.yaml`"),
        ("| `a \\| b` |", "| `a | b` |"),
    ],
)
def test_markdown_is_adapted(written, expected):
    assert pages.for_site(written) == expected


@pytest.mark.parametrize(
    "text",
    [
        "`inboxgen explain docs/keys.md`",
        "```python\n# See docs/keys.md\nhandlers[kind](examples)\n```",
        "[another project](https://example.com/docs/keys.md)",
        "[a broken link, which Zensical reports](examples/moved.yaml)",
    ],
)
def test_other_markdown_is_unchanged(text):
    assert pages.for_site(text) == text
