"""The tests of the suite that are meant to fail inside a claim."""

from typing import NamedTuple

EVERY_DIALECT = ("postgresql", "sqlite", "mariadb")
# The only test whose DDL runs inside a claim on MySQL. In the others, the work ends first, so that the rest can run.
DDL_IN_CLAIM = "TableDDLTest::test_create_table"


class Difference(NamedTuple):
    reason: str
    error: str  # A part of each test's error.
    tests: dict[str, tuple[str, ...]]  # The dialects on which each test differs. A name includes all of its cases.


INTENDED = (
    Difference(
        reason="After a database error outside a savepoint, a commit could store the marker with a part of the work.",
        error="AtomicityError: a database error was caught outside a savepoint",
        tests={
            "ExceptionTest::test_exception_with_non_ascii": EVERY_DIALECT,
            "ExceptionTest::test_integrity_error": EVERY_DIALECT,
            "JSONTest::test_index_cross_casts": ("postgresql",),
            "ReturningGuardsTest::test_update_single": ("mariadb",),
        },
    ),
    Difference(
        reason="MySQL commits before DDL, which would store the marker before the work is complete.",
        error="would end the transaction before the message's work is complete",
        tests={DDL_IN_CLAIM: ("mariadb",)},
    ),
    Difference(
        reason="A listener that records a connection's statements also sees the claim.",
        error="AssertionError: Testing for exact SQL",
        tests={
            "PostCompileParamsTest::test_execute": EVERY_DIALECT,
            "PostCompileParamsTest::test_execute_expanding_plus_literal_execute": EVERY_DIALECT,
            "PostCompileParamsTest::test_execute_tuple_expanding_plus_literal_execute": EVERY_DIALECT,
            "PostCompileParamsTest::test_execute_tuple_expanding_plus_literal_heterogeneous_execute": EVERY_DIALECT,
        },
    ),
)


def problems(differences, dialect):
    """Describe each difference that is not intended, and each listed test that no longer differs."""
    listed = {test: item for item in INTENDED for test, dialects in item.tests.items() if dialect in dialects}
    found = []
    for name, error in differences.items():
        intended = listed.get(_without_case(name))
        if not intended or intended.error not in error:
            found.append(f"{name} fails only inside a claim:\n{_without_frames(error)}")
    for test in sorted(listed.keys() - set(map(_without_case, differences))):
        found.append(f"{test} no longer differs on {dialect}. It is listed for this reason: {listed[test].reason}")
    return found


def _without_case(name):
    return name.partition("[")[0]


def _without_frames(traceback):
    return "\n".join(line for line in traceback.splitlines() if line and not line.startswith((" ", "Traceback ")))
