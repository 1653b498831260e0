"""Run the classifier of `runtime: none` on every error that a test gives to the runtime's classifier."""

from __future__ import annotations

import re
from typing import Any

from sqlalchemy import exc

from inboxgen.model import Inbox
from inboxgen.runtime.classifier import Classifier, _causes
from inboxgen.runtime.faults import Fault, package_of
from inboxgen.runtime.faults.postgresql_drivers import error_fields
from inboxgen.targets.package import shared_context
from inboxgen.targets.package.standalone import StandaloneContext
from inboxgen.targets.rendering.render import render
from tests.databases.classifier.rendered import classifier_of
from tests.support.pages import section

# Rows of the reference's table of differences.
LOST_CONNECTION = "Any error that SQLAlchemy attributes to a lost connection"
MISSING_TABLE = "A missing table or privilege in the inbox's own SQL"
UNKNOWN_DATABASE = "MySQL's unknown database (1049), outside the handler's SQL"
STALE_STATEMENT = "A stale prepared statement with pg8000"
CLOSED_CONNECTION = "Use of a closed PostgreSQL connection, without SQLAlchemy"
OLD_MSSQL_PYTHON = "Most server errors with mssql-python before 1.19"


def standalone_names(inbox: Inbox) -> dict[str, Any]:
    """Return the functions of the standalone classifier by name."""
    context = StandaloneContext(inbox)
    names: dict[str, Any] = {}
    exec(render("package/standalone/classifier.py.j2", context, **shared_context(inbox)), names)
    return names


def compared_classifier(inbox: Inbox) -> Classifier:
    """Return the runtime's classifier, which fails the test on any difference that the reference does not list."""
    classifier = classifier_of(inbox)
    diagnose = classifier.diagnose
    standalone = standalone_names(inbox)
    listed = listed_differences()

    def compare(error: BaseException) -> Fault:
        fault = diagnose(error)
        row = _difference(fault, error)
        expected = listed[row] if row else fault
        assert standalone["classify"](error).value == expected.verdict, f"runtime: none differs on {error!r}"
        return fault

    classifier.diagnose = compare  # type: ignore[method-assign]
    return classifier


def listed_differences() -> dict[str, Fault]:
    """Return the standalone classifier's fault for each row of the reference's table."""
    table = section("reference/standalone.md", "Differences in `classify`")
    faults = {"OTHER": Fault.OTHER, "TRANSIENT": Fault.UNAVAILABLE, "DUPLICATE": Fault.UNIQUE_OURS}
    return {row: faults[verdict] for row, verdict in re.findall(r"(?m)^\| (.+?) \| `(\w+)` \|", table)}


def _difference(fault: Fault, error: BaseException) -> str | None:
    """Return the row that applies to an error of the runtime's tests. test_differences.py covers every row."""
    *_, cause = _causes(error)
    if isinstance(error, exc.DBAPIError) and error.connection_invalidated:
        return LOST_CONNECTION
    if fault is Fault.UNDEPLOYED:
        return MISSING_TABLE
    if 1049 in (*cause.args, getattr(cause, "errno", None)):
        return UNKNOWN_DATABASE
    if package_of(cause) == "pg8000" and error_fields(cause).routine == "RevalidateCachedQuery":
        return STALE_STATEMENT
    if type(error).__name__ == "InterfaceError" and str(error).endswith(" closed"):
        return CLOSED_CONNECTION
    category = getattr(cause, "driver_error", "")
    if category.endswith("violation") and not getattr(cause, "native_error", None):
        return OLD_MSSQL_PYTHON
    return None
