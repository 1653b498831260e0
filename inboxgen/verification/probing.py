"""Run the checks that the generated `probe` command has, without a generated package."""

from collections.abc import Iterable
from dataclasses import dataclass, field

import sqlalchemy as sa
from sqlalchemy import exc

from inboxgen.runtime.operations.probe.checks import Check
from inboxgen.runtime.operations.probe.execution import find_problems


@dataclass(frozen=True, slots=True)
class Failure:
    """A row that a check returned. `found` describes it in a sentence."""

    check: str
    found: str
    fix: str


@dataclass(slots=True)
class Results:
    """The failed checks, and the reason for each check that could not run."""

    failures: list[Failure] = field(default_factory=list)
    unknown: dict[str, str] = field(default_factory=dict)


def run_probes(connection: sa.Connection, probes: Iterable[Check], tenant: str) -> Results:
    """Run each check in a transaction that is rolled back. Raises DBAPIError if the connection is lost."""
    results = Results()
    for probe in probes:
        if probe.name == "rights" and any(failure.check == "standby" for failure in results.failures):
            results.unknown[probe.name] = "the server is read-only"
            continue
        check = probe.for_tenant(tenant)
        try:
            problems = find_problems(connection, check)
        except exc.DBAPIError as error:
            if error.connection_invalidated:
                raise
            reason = " ".join(str(error.orig).split())
            if probe.name != "rights":
                results.unknown[probe.name] = reason
                continue
            problems = [(check, (reason,))]  # This check fails by raising an error.
        finally:
            connection.rollback()
        for failed, row in problems:
            if row[0] is None:
                results.unknown[probe.name] = "insufficient privileges"
            else:
                results.failures.append(Failure(check.name, *failed.describe(row)))
    return results
