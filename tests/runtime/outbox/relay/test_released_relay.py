"""The relay of release 0.5 overlaps with today's, as in a rolling deployment."""

import sys
from dataclasses import replace
from importlib import import_module
from importlib.util import module_from_spec, spec_from_file_location

import pytest

from inboxgen.runtime.support.own_modules import name_in_core
from tests.runtime.outbox.relay.table import PAST, Broker, Table
from tests.support.releases import recorded, released_tree

PACKAGE = "orders_inbox_0_5"


class ReleasedTable(Table):
    def relay(self, publisher, **options):
        outbox = replace(import_module(f"{PACKAGE}.outbox").OUTBOX, table=self.table)
        return import_module(f"{PACKAGE}._core.sync.outbox.relay").Relay(outbox, publisher, **options)


# A worker can return to this module, and a second import would meet the first one's submodules.
@pytest.fixture(scope="session", autouse=True)
def released_package():
    spec = spec_from_file_location(PACKAGE, released_tree(recorded("0.5", "outbox")) / "orders_inbox" / "__init__.py")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "dont_write_bytecode", True)  # the tree is shared
        patch.setitem(sys.modules, PACKAGE, module_from_spec(spec))
        spec.loader.exec_module(sys.modules[PACKAGE])
        yield


def test_its_listeners_are_not_taken_for_the_applications():
    assert name_in_core(f"{PACKAGE}._core.guards.replication") == "guards.replication"


@pytest.mark.parametrize("is_old_first", [True, False])
@pytest.mark.parametrize(("claim_seconds", "overlap"), [(600, []), (0, ["b1"])])
@pytest.mark.combine("is_old_first", "claim_seconds")
def test_each_release_continues_the_work_of_the_other(table, is_old_first, claim_seconds, overlap):
    old = ReleasedTable(table.engine)
    first, second = (old, table) if is_old_first else (table, old)
    table.add("a1", "b1", "a2")
    standby = Broker(rejects=["a1"])
    active = Broker(rejects=["a1"], before=lambda _: second.drain(standby))
    first.drain(active, claim_seconds=claim_seconds)
    assert (active.received, standby.received) == (["b1"], overlap)
    table.retry_at(PAST)
    assert second.drain(Broker()).received == ["a1", "a2"]
    assert not table.waiting()
