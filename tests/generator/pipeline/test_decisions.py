from itertools import product

import pytest

from inboxgen.repository.plan.decisions import TABLE, Action, Disk, Recorded, Wanted, decide

NOBODY = {(Wanted.NOTHING, Recorded.NOTHING, disk) for disk in Disk}
# A file cannot equal the rendered output when nothing is rendered.
IMPOSSIBLE = {(Wanted.NOTHING, recorded, Disk.EQUAL) for recorded in (Recorded.GENERATED, Recorded.PENDING)}
SITUATIONS = [situation for situation in product(Wanted, Recorded, Disk) if situation not in NOBODY | IMPOSSIBLE]

D, F, Y, N = Wanted
RD, RF, RY, RP, RN = Recorded
MISSING, EQUAL, UNMODIFIED, OTHER, BLOCKED = Disk


@pytest.mark.parametrize(
    ("wanted", "recorded", "disk", "action", "code", "override"),
    [
        (D, RN, MISSING, "create", "", None),
        (D, RN, EQUAL, "keep", "", None),
        (D, RN, OTHER, "reject", "R407", None),
        (D, RD, MISSING, "create", "", None),
        (D, RD, EQUAL, "keep", "", None),
        (D, RD, UNMODIFIED, "update", "", None),
        (D, RD, OTHER, "reject", "R406", "update"),
        (D, RD, BLOCKED, "reject", "R403", None),
        (D, RY, UNMODIFIED, "reject", "R407", None),
        (D, RY, OTHER, "reject", "R407", None),
        (D, RP, UNMODIFIED, "update", "", None),
        (D, RP, OTHER, "reject", "R406", "update"),
        (D, RF, UNMODIFIED, "keep", "", None),
        (F, RN, MISSING, "create", "", None),
        (F, RN, EQUAL, "keep", "", None),
        (F, RN, OTHER, "reject", "R407", None),
        (F, RP, MISSING, "create", "", None),
        (F, RP, UNMODIFIED, "update", "", None),
        (F, RF, UNMODIFIED, "keep", "", None),
        (F, RF, MISSING, "reject", "R404", None),
        (F, RF, OTHER, "reject", "R405", "keep"),
        (N, RF, UNMODIFIED, "keep", "", None),
        (N, RF, MISSING, "reject", "R404", None),
        (N, RF, OTHER, "reject", "R405", "keep"),
        (N, RF, BLOCKED, "reject", "R403", None),
        (Y, RN, MISSING, "create", "", None),
        (Y, RY, MISSING, "create", "", None),
        (Y, RN, OTHER, "keep", "", None),
        (Y, RY, OTHER, "keep", "", None),
        (Y, RY, UNMODIFIED, "keep", "", None),
        (Y, RY, BLOCKED, "reject", "R403", None),
        (N, RY, OTHER, "report", "", None),
        (N, RY, UNMODIFIED, "report", "", None),
        (N, RY, MISSING, "forget", "", None),
        (N, RD, UNMODIFIED, "delete", "", None),
        (N, RD, MISSING, "forget", "", None),
        (N, RD, OTHER, "reject", "R408", "delete"),
        (N, RD, BLOCKED, "reject", "R403", None),
        (N, RP, UNMODIFIED, "delete", "", None),
        (N, RP, OTHER, "reject", "R408", "delete"),
    ],
)
def test_each_situation_has_the_expected_action(
    wanted: Wanted, recorded: Recorded, disk: Disk, action: str, code: str, override: str | None
) -> None:
    row = decide(wanted, recorded, disk)
    assert (row.action, row.code, row.override) == (action, code, override)


def test_every_row_is_reachable() -> None:
    assert {decide(*situation) for situation in SITUATIONS} == set(TABLE)


def test_user_files_are_never_overwritten_or_deleted() -> None:
    for wanted, recorded, disk in SITUATIONS:
        row = decide(wanted, recorded, disk)
        if disk is not MISSING and (wanted is Y or recorded is RY):
            assert {row.action, row.override} <= {Action.KEEP, Action.REPORT, Action.REJECT, None}


def test_an_immutable_file_is_never_written_again() -> None:
    for wanted, disk in product(Wanted, Disk):
        row = decide(wanted, RF, disk)
        assert {row.action, row.override} <= {Action.KEEP, Action.REJECT, None}


def test_unplanned_and_unrecorded_path_has_no_row() -> None:
    with pytest.raises(LookupError):
        decide(N, RN, OTHER)
