"""Every whole spec in the manual is valid as a reader copies it."""

import re

import pytest

from inboxgen.cli.starter.completion import missing_settings
from inboxgen.spec import load
from tests.support.pages import DOCS, ROOT, blocks

PAGES = sorted([ROOT / "README.md", *DOCS.rglob("*.md"), *ROOT.glob("inboxgen/diagnostics/explanations/**/*.md")])


def whole_specs():
    for page in PAGES:
        for number, (language, text) in enumerate(blocks(page.read_text(encoding="utf-8"))):
            has_required_keys = all(re.search(f"(?m)^{key}:", text) for key in ("dialects", "consumers"))
            if language == "yaml" and has_required_keys and "# invalid" not in text:
                yield pytest.param(text, id=f"{page.relative_to(ROOT).as_posix()}-{number}")


def test_the_specs_are_found():
    assert len(list(whole_specs())) > 25


@pytest.mark.parametrize("text", list(whole_specs()))
def test_the_spec_is_valid_and_has_no_ignored_setting(text, tmp_path):
    (tmp_path / ".git").mkdir()
    path = tmp_path / "orders.yaml"
    path.write_text(text, encoding="utf-8")
    completion = missing_settings(path)  # as the first `new` does, if the spec has no `inbox`
    inbox = load(path, completed=completion.text if completion else "")
    assert inbox.consumers
