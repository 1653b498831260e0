"""Released runtimes recognize a standalone package on the call stack by these names, so they must never change."""

import pytest

from tests.support.generated import package_sources

SPEC = "inbox: orders\nruntime: none\ndialects: [sqlite]\nconsumers: [credit]\nretention: 30d\n"


@pytest.mark.parametrize(
    ("transaction", "modules"),
    [("managed", ("_claim", "_delivery", "_guard", "_purge")), ("caller", ("_claim", "_guard", "_purge"))],
)
def test_the_modules_keep_the_names_that_released_runtimes_match(transaction, modules):
    assert {f"{name}.py" for name in modules} <= set(package_sources(f"{SPEC}transaction: {transaction}\n"))
