"""An inbox's modules are recognized wherever they are, and an application's `_core` is not mistaken for one."""

import sys
from types import ModuleType

import pytest

from inboxgen.runtime.support.own_modules import name_in_core
from tests.support.generated import generated


def test_a_copy():
    assert name_in_core(f"{generated().__name__}._core.callbacks.pending") == "callbacks.pending"


@pytest.mark.parametrize("core", ["inboxgen_runtime", "inboxgen.runtime", "unloaded_inbox._core"])
def test_other_places(core):
    assert name_in_core(f"{core}.callbacks.pending") == "callbacks.pending"


@pytest.mark.parametrize("module", ["bakery._core.services.audit", "bakery.services", "inboxgen_runtimes.hooks", ""])
def test_modules_of_the_application(monkeypatch, module):
    monkeypatch.setitem(sys.modules, "bakery._core", ModuleType("bakery._core"))
    monkeypatch.setitem(sys.modules, "bakery.classifier", ModuleType("bakery.classifier"))
    assert name_in_core(module) is None
