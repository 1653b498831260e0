"""`--tier manual` finds a module however it gets to a page."""

import pytest

from tests.support.page_readers import ROOT, reads_manual


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("from tests.support.pages import read_page", True),
        ("from tests.support import pages", True),
        ("def test():\n    import tests.support.pages", True),
        ("from tests.product.steps.manual import GENERATED", True),
        ('PAGE = ROOT / "docs" / name', True),
        ('PAGES = ["docs/reference/messages.md"]', True),
        ('PAGE = ROOT / "README.md"', True),
        ('assert "see docs/workers.md" in output', False),
        ("from tests.conftest import missing", False),
    ],
)
def test_a_module_reads_the_manual_directly_or_through_an_import(source, expected, tmp_path):
    module = tmp_path / "test_module.py"
    module.write_text(source)
    assert reads_manual(module) == expected


def test_a_module_reads_the_manual_through_a_fixture():
    classifier = ROOT / "tests/databases/classifier"
    assert reads_manual(classifier / "test_codes.py")
    assert not reads_manual(classifier.parent / "probe" / "__init__.py")


def test_each_test_of_the_manual_counts():
    assert all(map(reads_manual, (ROOT / "tests/product/docs").glob("test_*.py")))
