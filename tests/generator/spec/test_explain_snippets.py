"""Every snippet on a spec error's `explain` page behaves as its label says."""

import re

import pytest

from inboxgen.diagnostics.explain import codes, explain
from tests.generator.spec.specs import findings, with_required_keys


def snippets(code):
    """Yield the page's snippets. A `# valid` or `# invalid` line starts a new one."""
    for block in re.findall(r"^```\w*\n(.*?)^```", explain(code), re.MULTILINE | re.DOTALL):
        for snippet in re.split(r"^(?=# (?:in)?valid)", block, flags=re.MULTILINE):
            if snippet:
                yield snippet


@pytest.mark.parametrize("code", [code for code in codes() if code.startswith("E") and "```" in explain(code)])
def test_snippets_report_only_the_documented_code(code, tmp_path):
    examples = list(snippets(code))
    assert examples
    for snippet in examples:
        expected = {code} if snippet.startswith("# invalid") else set()
        assert {finding.code for finding in findings(tmp_path, with_required_keys(snippet))} == expected, snippet
