"""A DBA can read a standalone package's statements.sql without its Python code."""

import re

import pytest

from inboxgen.model import Dialect
from inboxgen.spec import load
from inboxgen.targets.sql.scripts import golden_files

SPEC = "inbox: orders\nruntime: none\ntransaction: caller\nconsumers: {credit: {batch: whole}}\n"


@pytest.mark.parametrize("dialect", Dialect)
def test_each_statement_fits_the_page_and_explains_its_results(dialect, tmp_path):
    (tmp_path / "spec.yaml").write_text(f"{SPEC}dialects: [{dialect}]\n")
    (text,) = (file.text for file in golden_files(load(tmp_path / "spec.yaml")) if file.path.endswith("statements.sql"))
    _, *statements = text.split("\n\n")
    assert len(statements) >= 2
    for statement in statements:
        if re.search(r"^(SELECT|INSERT)\b(?! pg_logical_emit_message)", statement, re.MULTILINE):
            assert len(re.findall(r"^--   \S.*: ", statement, re.MULTILINE)) >= 2, statement
        assert statement.count("\nFROM ") <= 1, statement
    assert "anon_" not in text
    assert max(map(len, text.splitlines())) <= 120
