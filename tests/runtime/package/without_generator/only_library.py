"""A plugin that fails a run in which a test used a copied runtime instead of the installed one."""

import sys


def pytest_sessionfinish():
    assert "inboxgen_runtime.guards.guard" in sys.modules
    assert not any("._core.guards" in name for name in sys.modules), "a test used a copied runtime"
