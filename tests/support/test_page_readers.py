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
        ('PAGES = ["docs/producers.md"]', True),
        ('PAGE = ROOT / "README.md"', True),
        ('assert "see docs/workers.md" in output', False),
        ("from tests.conftest import missing", False),
    ],
)
def test_a_module_reads_the_manual_directly_or_through_an_import(source, expected, tmp_path):
    module = tmp_path / "test_module.py"
    module.write_text(source)
    assert reads_manual(module) == expected


def test_a_module_reads_the_manual_through_a_fixture(tmp_path, monkeypatch):
    monkeypatch.setattr("tests.support.page_readers.ROOT", tmp_path)
    for folder, conftest in (("reading", 'PAGE = "README.md"'), ("other", "")):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "conftest.py").write_text(conftest)
        (tmp_path / folder / "test_module.py").touch()
    assert reads_manual(tmp_path / "reading/test_module.py")
    assert not reads_manual(tmp_path / "other/test_module.py")


def test_each_test_of_the_manual_counts():
    assert all(map(reads_manual, (ROOT / "tests/product/docs").glob("test_*.py")))
