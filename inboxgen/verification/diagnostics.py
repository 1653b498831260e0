"""Report drift and the results of the checks as diagnostics."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import PurePosixPath

import sqlalchemy as sa
from sqlalchemy import exc

from inboxgen.diagnostics import Diagnostic, Location
from inboxgen.dialects.checks import all_probes
from inboxgen.dialects.database import Database
from inboxgen.model import Inbox
from inboxgen.model.deployed import Deployed
from inboxgen.runtime.operations.probe.checks import Check
from inboxgen.runtime.operations.probe.execution import find_problems
from inboxgen.runtime.operations.probe.texts import CONSEQUENCES, ESSENTIAL, WARNINGS
from inboxgen.runtime.support.shell import quote
from inboxgen.verification.drift import Difference, Drift, find_drift

_NOT_OURS = (
    "The definition is not the inbox's, so a revision may have mistaken another application's object for its own. "
    "Do not downgrade or generate further migrations: they can drop the object and its data"
)
_REPAIRS = {
    Drift.OTHER_TABLE: (
        "Rename that table, also in the code that uses it. "
        "If the revision has already run, create the inbox's table as in {script}"
    ),
    Drift.OTHER_COLUMN: (
        "If the column is another application's, rename it, and if the revision has already run, add the inbox's as "
        "in {script}. Otherwise restore its definition. See `inboxgen explain V702`"
    ),
    Drift.OTHER_KEY_COLUMN: (
        "Stop the consumers, which can process old messages again. If the column is another application's, copy its "
        "values to a new column, and set it to the `backfill` value in older markers. Then restore the definition in "
        "{script}. See `inboxgen explain V702`"
    ),
    Drift.OTHER_INDEX: (
        "Give that index another name. If the revision has already run, create the inbox's index as in {script}"
    ),
}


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


def verify_database(
    connection: sa.Connection, deployed: Deployed, database: Database, schema: str | None, spec: Location
) -> list[Diagnostic]:
    """Return the diagnostics for the inbox in `schema`, which are all located at `spec`."""
    inbox = deployed.inbox
    differences = find_drift(connection, inbox, database.dialect, schema)
    pending = _pending_differences(connection, deployed, database, schema, differences)
    diagnostics = [
        (
            _describe_pending(difference, deployed, spec)
            if difference in pending
            else _describe(difference, inbox, database, spec)
        )
        for difference in differences
    ]
    is_incomplete = any(difference.kind in (Drift.MISSING, Drift.OTHER_TABLE) for difference in differences)
    if is_incomplete:
        # These checks would fail on the missing objects, and suggest the wrong fixes.
        diagnostics.append(Diagnostic(spec, "U701", "could not run the checks of the tables: the schema is incomplete"))
    probes = database.check_builder.server_checks if is_incomplete else all_probes(inbox, database)
    if any(difference.kind is Drift.OTHER_COLUMN for difference in differences):
        # This check's fix would alter a `state` column that may be another application's.
        probes = [probe for probe in probes if probe.name != "default"]
    results = run_probes(connection, probes, schema or "")
    for failure in results.failures:
        code = "W701" if failure.check in WARNINGS else "V701"
        what = f"{failure.check}: {failure.found}"
        diagnostics.append(Diagnostic(spec, code, what, CONSEQUENCES[failure.check], failure.fix))
    for check, reason in results.unknown.items():
        code = "V703" if check in ESSENTIAL else "U701"
        diagnostics.append(Diagnostic(spec, code, f"could not check {check}: {reason}"))
    return diagnostics


def _pending_differences(
    connection: sa.Connection, deployed: Deployed, database: Database, schema: str | None, differences: list[Difference]
) -> set[Difference]:
    """Return the differences that the last revision removes, if the database has the schema from before it."""
    earlier = deployed.earlier
    if not differences or earlier is None:
        return set()
    if database.dialect not in earlier.dialects:
        has_inbox = sa.inspect(connection).has_table(deployed.inbox.table.name, schema)
        return set() if has_inbox else {difference for difference in differences if difference.kind is Drift.MISSING}
    earlier_schema = schema if earlier.table.per_tenant else earlier.table.schema
    try:
        unrelated = set(find_drift(connection, earlier, database.dialect, earlier_schema))
    except exc.DBAPIError as error:
        if error.connection_invalidated:
            raise
        connection.rollback()
        return set()  # The user needs no privileges on a table that only the earlier schema has.
    if not unrelated.issubset(differences):
        return set()
    return {difference for difference in differences if difference.kind not in _REPAIRS} - unrelated


def _describe_pending(difference: Difference, deployed: Deployed, spec: Location) -> Diagnostic:
    code = "W702" if difference.kind is Drift.EXTRA else "V702"
    why = "The database has the schema from before the last change"
    fix = (
        f"Apply the pending migration {deployed.revision}, in the deployment order that its header gives. "
        "If it has already run, see `inboxgen explain V702`"
    )
    return Diagnostic(spec, code, difference.description, why, fix)


def _describe(difference: Difference, inbox: Inbox, database: Database, spec: Location) -> Diagnostic:
    if difference.kind is Drift.EXTRA:
        return Diagnostic(spec, "W702", difference.description, "Migrations and autogenerate may not preserve it")
    script = str(PurePosixPath(spec.path).parent / inbox.golden_folder / database.dialect / "schema.sql")
    if not inbox.layout.has_golden:
        script = f"schema.sql (remove `golden: false`, and `inboxgen diff {quote(spec.path)}` shows it)"
    if repair := _REPAIRS.get(difference.kind):
        return Diagnostic(spec, "V702", difference.description, _NOT_OURS, repair.format(script=script))
    fix = (
        f"If a migration for this is pending, run `inboxgen new {quote(spec.path)}` and apply it. "
        "Otherwise do not downgrade: check that the object is the inbox's (`inboxgen explain V702`), "
        f"and restore the definition in {script}"
    )
    return Diagnostic(spec, "V702", difference.description, "The generated code depends on the spec's schema", fix)


def run_probes(connection: sa.Connection, probes: Iterable[Check], tenant: str) -> Results:
    """Run the checks of the generated `probe` command, each in a transaction that is rolled back.

    Raises DBAPIError if the connection is lost.
    """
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
