"""The classifier tells apart exceptions that differ only slightly."""

import pytest

from tests.databases.classifier.near_misses import cases

pytestmark = pytest.mark.tier("fast")


@pytest.fixture(scope="module")
def classifier(build):
    return build()


@pytest.mark.parametrize(("make_error", "fault"), cases(), ids=range(len(cases())))
def test_each_has_its_fault(classifier, make_error, fault):
    assert classifier.diagnose(make_error()).name == fault
