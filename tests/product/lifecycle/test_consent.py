"""Sequences of steps after which a replay needs consent, and runs once it has it."""

from collections import Counter
from datetime import timedelta

import pytest

from tests.product.lifecycle.consent import MESSAGES, TRUE_SOURCE, ReplayConsent
from tests.product.lifecycle.messages import Behavior
from tests.product.lifecycle.releases import RELEASES, SOURCE, import_module
from tests.product.lifecycle.system import sessions

ENTRY, OTHER_ENTRY, MAIL, _ = MESSAGES
on_sqlite = pytest.mark.parametrize("engine", ["sqlite"], indirect=True)


@pytest.fixture
def machine(engine):
    return ReplayConsent(engine, Counter())


@on_sqlite
@pytest.mark.parametrize("message", [ENTRY, MAIL], ids=["transactional", "external"])
def test_an_old_record_needs_yes_even_after_a_failed_replay_and_a_longer_retention(machine, message):
    machine.deliver(message)
    machine.purge(days=8)
    machine.deliver(message)
    assert "--yes" in machine.replay_all()[0]
    assert "failed again" in machine.replay_all("--yes", behavior=Behavior.FAIL_PERMANENTLY)[0]
    machine.system.deploy(RELEASES[-1])
    assert "--yes" in machine.replay_all()[0]
    assert machine.replay_all("--yes") == ["handled"]


@on_sqlite
def test_an_old_record_needs_yes_whatever_its_error(machine):
    machine.purge(days=6)
    machine.deliver(ENTRY, Behavior.FAIL_PERMANENTLY)
    machine.purge(days=2)
    assert "--yes" in machine.replay_all()[0]


@on_sqlite
def test_an_old_dead_letter_needs_yes_even_with_a_timestamp_in_the_future(machine):
    machine.age = -timedelta(days=30)  # A Kafka producer can set any timestamp.
    machine.deliver(ENTRY, Behavior.FAIL_PERMANENTLY)
    machine.purge(days=8)
    assert "--yes" in machine.replay_all()[0]


@pytest.mark.parametrize("first", [Behavior.SUCCEED, Behavior.FAIL_PERMANENTLY], ids=["older marker", "older letter"])
def test_a_marker_under_the_former_key_survives_a_purge_and_stops_replay_all(machine, first):
    machine.deliver(ENTRY, first)
    machine.deploy()
    machine.deliver(ENTRY)
    machine.deliver(OTHER_ENTRY, Behavior.FAIL_PERMANENTLY)
    machine.deploy()
    machine.purge(days=8)
    skipped, unrelated = machine.replay_all("--yes")
    assert "former key" in skipped and "--ignore-former-key only if every skipped message is new" in skipped
    assert unrelated == "handled"
    assert machine.replay_all("--yes", "--ignore-former-key") == ["handled"]
    machine.purge(days=8)
    assert not machine.system.read_finished()


@on_sqlite
def test_former_markers_survive_a_purge_that_needs_several_queries(machine, monkeypatch):
    for _ in range(2):
        machine.deliver(ENTRY)
        machine.deliver(OTHER_ENTRY)
        machine.deploy()
    former_keys = import_module(machine.system.release, "_core.dead_letters.commands.former_keys")
    monkeypatch.setattr(former_keys, "ROWS_PER_QUERY", 1)
    machine.purge(days=8)
    assert ["former key" in result for result in machine.replay_all("--yes")] == [True, True]


@on_sqlite
@pytest.mark.parametrize("ending", [Behavior.FAIL_AFTER_EFFECT, Behavior.CRASH_AFTER_EFFECT])
def test_an_unfinished_claim_under_the_former_key_stops_replay_all(machine, ending):
    machine.deliver(MAIL, ending)
    machine.deploy()
    machine.deliver(MAIL)
    machine.deploy()
    assert "former key" in machine.replay_all()[-1]


@on_sqlite
def test_naming_the_id_overrides_the_former_key_with_a_warning(machine, capsys):
    machine.deliver(ENTRY)
    machine.deploy()
    machine.deliver(ENTRY)
    machine.deploy()
    assert "former key" in str(machine.system.run_command("why", ENTRY.id, TRUE_SOURCE).data)
    for flags, calls in ((["--dry-run"], 0), ([], 1)):
        assert machine.system.run_command("dead-letters", "replay", machine.letters[0].id, *flags).code == 0
        assert "its former key has a marker" in capsys.readouterr().err
        assert len(machine.system.take_calls()) == calls


@on_sqlite
def test_a_dead_letter_without_a_key_is_checked_under_the_key_that_it_has_now(machine):
    machine.deliver(ENTRY)
    machine.system.deploy(RELEASES[-1])
    error = import_module(RELEASES[-1], "runtime").PermanentFailure("the source was read from the wrong path")
    headers = ENTRY.headers | {"source": TRUE_SOURCE}
    import_module(RELEASES[-1], "failures").record_failure(sessions, "ledger", None, ENTRY.body, headers, error)
    machine.purge(days=31)
    (result,) = machine.system.run_command("dead-letters", "replay", "--all", "--yes").data.values()
    assert "former key" in result


@on_sqlite
@pytest.mark.parametrize("source", [SOURCE, "kiosk"])
def test_equal_ids_from_two_known_sources_need_no_consent(machine, source):
    system = machine.system
    system.deploy(RELEASES[-1])
    with system.process({ENTRY.id: Behavior.FAIL_PERMANENTLY}, crash_at=None):
        system.deliver_record(ENTRY, source, machine.age)
    with system.process({ENTRY.id: Behavior.SUCCEED}, crash_at=None):
        system.deliver_record(ENTRY, TRUE_SOURCE, machine.age)
        assert system.run_command("dead-letters", "replay", "--all").code == 0
    assert len(system.take_calls()) == 2
