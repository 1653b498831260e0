"""Start the longest tests early, so that the other xdist workers do not sit idle at the end of a run."""

import pytest

# Folders and modules with tests that take half a minute or more, and would otherwise run late.
LONG = (
    "tests/product/comparison/",
    "tests/product/docs/test_incident.py",
    "tests/product/docs/test_quickstart.py",
    "tests/product/examples/",
    "tests/product/packaging/",
    "tests/runtime/claims/compliance/",
    "tests/runtime/package/without_generator/",
)


def with_long_tests_early(items: list[pytest.Function], workers: int) -> list[pytest.Function]:
    """Move the long tests to where the last worker begins. Each worker gets an equal, consecutive share.

    The first worker keeps the broker tests. They mostly wait, so they should overlap with tests that compute.
    """
    long = [item for item in items if item.nodeid.startswith(LONG)]
    others = [item for item in items if not item.nodeid.startswith(LONG)]
    start = len(items) * (workers - 1) // workers
    return [*others[:start], *long, *others[start:]]
