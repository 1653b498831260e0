"""The state that a marker and a dead letter give their message, derived without a database."""

from datetime import UTC, datetime, timedelta

import pytest

from inboxgen.dialects import DATABASES
from inboxgen.runtime.dead_letters.commands.letter_states import letter_state
from inboxgen.runtime.operations.status.state import OVERDUE_AFTER, LetterRow, MarkerRow, State, Status
from inboxgen.runtime.support.queries import ago

NOW = datetime(2030, 1, 1, tzinfo=UTC)
SECOND = timedelta(seconds=1)
KEY = {"message_id": "a"}
MARKER = MarkerRow(KEY, 1, "credit", received_at=NOW, processed_at=NOW)
LETTER = LetterRow(KEY, 1, "credit", "failing", "failed", 1, 0, first_at=NOW, error_class=None, fingerprint=None)
CLAIM = {"state": "in progress", "processed_at": None}
COMPARED = {"compares_content": True}

# The expected state, the changes to the marker (None for no marker), and the changes to the dead letter.
CASES = {
    "failing": (State.RETRYING, None, {}),
    "failing for an hour": (State.RETRYING, None, {"first_at": NOW - OVERDUE_AFTER}),
    "failing for longer": (State.OVERDUE, None, {"first_at": NOW - OVERDUE_AFTER - SECOND}),
    "claimed long ago": (State.OVERDUE, {**CLAIM, "received_at": NOW - 2 * OVERDUE_AFTER}, {}),
    "dead": (State.DEAD, None, {"state": "dead"}),
    "dead, then applied": (State.APPLIED, {}, {"state": "dead"}),
    "dead, but leased": (State.RUNNING, {**CLAIM, "leased_until": NOW + SECOND}, {"state": "dead"}),
    "dead, and its lease ended": (State.DEAD, {**CLAIM, "leased_until": NOW}, {"state": "dead"}),
    "dead and parked": (State.PARKED, {"state": "parked"}, {"state": "dead"}),
    "stored as a mismatch": (State.MISMATCH, {}, {"reason": "mismatch"}),
    "same content": (State.APPLIED, {"fingerprint": "1:a"}, {**COMPARED, "fingerprint": "1:a"}),
    "other content": (State.MISMATCH, {**CLAIM, "fingerprint": "1:a"}, {**COMPARED, "fingerprint": "1:b"}),
    "other fields": (State.UNVERIFIED, {"fingerprint": "1:a"}, {**COMPARED, "fingerprint": "2:a"}),
    "unknown content": (State.UNVERIFIED, {"fingerprint": "1:a"}, COMPARED),
    "no longer compared": (State.UNVERIFIED, {}, {"fingerprint": "1:a"}),
    "broken atomicity": (State.UNVERIFIED, {}, {"error_class": "orders.guards.AtomicityError"}),
    "narrowed key": (State.UNVERIFIED, {}, {"removed_fields": ["source"]}),
    "removed consumer": (State.UNVERIFIED, {}, {"has_consumer": False}),
    "parked by a removed consumer": (State.APPLIED, {}, {"has_consumer": False, "reason": "parked"}),
    "adopted and unprocessed": (State.UNVERIFIED, {"is_adopted": True, "processed_at": None}, {}),
    "own marker without a processing time": (State.APPLIED, {"processed_at": None}, {}),
}


@pytest.mark.parametrize("case", CASES)
def test_state_of_a_message_with_a_dead_letter(case):
    expected, marker_changes, letter_changes = CASES[case]
    marker = None if marker_changes is None else MARKER._replace(**marker_changes)
    assert letter_state(LETTER._replace(**letter_changes), marker, NOW) is expected


@pytest.mark.parametrize("keeps_retrying", [False, True])
def test_states_that_alert(keeps_retrying):
    letter = LETTER._replace(keeps_retrying=keeps_retrying)
    quiet = {state for state in State if not Status("credit", KEY, None, letter, state, NOW).alerts}
    always_quiet = {State.APPLIED, State.DROPPED, State.RUNNING, State.WAITING, State.UNKNOWN}
    assert quiet == always_quiet | (set() if keeps_retrying else {State.RETRYING})


@pytest.mark.parametrize("dialect", DATABASES)
def test_commands_and_purge_script_compute_the_cutoff_alike(dialect):
    assert str(ago(dialect, 60)) == DATABASES[dialect].ago("60")
