"""Reuse the inbox of tests/runtime/external_effects, which has a retention period and every kind of consumer."""

import pytest

from tests.runtime.external_effects.conftest import inbox, inbox_on, shared_engine
from tests.support.command_line import Call, caller

__all__ = ["call", "inbox", "inbox_on", "shared_engine"]


@pytest.fixture
def call(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Call:
    """Provide a function that runs a package's command line on a database."""
    return caller(monkeypatch, capsys)
