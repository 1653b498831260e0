"""Which tests each value of `--tier` selects."""

from types import SimpleNamespace

import pytest

from tests.support.tiers import FOLDER_TIERS, TESTS, is_selected, may_have_selected_tests


def selections_of(module, marked=None):
    marker = marked and pytest.mark.tier(marked).mark
    item = SimpleNamespace(path=TESTS / module, nodeid=module, get_closest_marker=lambda _: marker)
    return [selection for selection in ("fast", "local", "slow", "all") if is_selected(selection, item)]


@pytest.mark.parametrize(
    ("module", "marked", "selections"),
    [
        ("generator/spec/test_rules.py", None, ["fast", "local", "all"]),
        ("generator/spec/test_rules.py", "slow", ["slow", "all"]),
        ("runtime/claims/standalone/caller/test_claims.py", None, ["local", "slow", "all"]),
        ("runtime/outbox/relay/test_order.py", None, ["slow", "all"]),
        ("runtime/outbox/relay/test_order.py", "fast", ["fast", "local", "all"]),
    ],
)
def test_a_marker_overrides_the_folder(module, marked, selections):
    assert selections_of(module, marked) == selections


def test_a_misspelled_tier_is_an_error():
    with pytest.raises(pytest.UsageError, match="unknown tier 'quick'"):
        selections_of("generator/spec/test_rules.py", "quick")


def test_the_fast_tier_imports_only_modules_that_have_a_fast_test():
    assert may_have_selected_tests("fast", TESTS / "generator/spec/test_rules.py")
    assert may_have_selected_tests("fast", TESTS / "product/docs/test_quickstart.py")
    assert not may_have_selected_tests("fast", TESTS / "product/docs/test_pages.py")


def test_each_listed_folder_has_tests():
    assert [folder for folder in FOLDER_TIERS if not any((TESTS / folder).rglob("test_*.py"))] == []
