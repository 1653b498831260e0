"""Run a representative part of a large test matrix.

A parametrized test marked `@pytest.mark.reduced_matrix` runs only enough cases to use every value of each parameter,
including the parameters of its fixtures. The choice depends only on the ids of the cases. The marker's arguments
are glob patterns for the ids of cases that must also run, as in `reduced_matrix("*sqlite*", "rename-mysql")`.

Set INBOXGEN_TEST_FULL_MATRIX=1 to run every case.
"""

import os
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase

import pytest

FULL_MATRIX = os.environ.get("INBOXGEN_TEST_FULL_MATRIX") == "1"
MARKER = "reduced_matrix"


def covering_rows(rows: Sequence[Sequence[object]], required: Iterable[int] = ()) -> set[int]:
    """Return the indexes of the required rows and of enough other rows to use every value of each column."""
    columns = list(zip(*rows, strict=True))
    # Parameters may be unhashable, so a value is identified by its column and its first position in that column.
    values = [[(axis, columns[axis].index(value)) for axis, value in enumerate(row)] for row in rows]
    chosen = set(required)
    uses = Counter(value for index in chosen for value in values[index])

    def unused_values(index: int) -> int:
        return sum(uses[value] == 0 for value in values[index])

    def priority(index: int) -> tuple[int, int]:
        return unused_values(index), -sum(uses[value] for value in values[index])

    while unused_values(best := max(range(len(rows)), key=priority)):
        chosen.add(best)
        uses.update(values[best])
    return chosen


def redundant_cases(items: Iterable[pytest.Function]) -> set[pytest.Function]:
    """Return the cases of the marked tests that run only in the full matrix."""
    if FULL_MATRIX:
        return set()
    tests = defaultdict(list)
    for item in items:
        if item.get_closest_marker(MARKER) and hasattr(item, "callspec"):
            tests[item.parent, item.originalname].append(item)
    redundant = set()
    for cases in tests.values():
        cases.sort(key=lambda case: case.name)
        rows = [list(case.callspec.params.values()) for case in cases]
        chosen = covering_rows(rows, [index for index, case in enumerate(cases) if _is_required(case)])
        redundant.update(case for index, case in enumerate(cases) if index not in chosen)
    return redundant


def _is_required(case: pytest.Function) -> bool:
    return any(fnmatchcase(case.callspec.id, pattern) for mark in case.iter_markers(MARKER) for pattern in mark.args)
