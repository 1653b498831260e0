"""Run the classifier of `runtime: none` on every error that a test gives to the runtime's classifier."""

from __future__ import annotations

from typing import Any

from sqlalchemy import exc

from inboxgen.model import Inbox
from inboxgen.runtime.classifier import Classifier, _causes
from inboxgen.runtime.faults import Fault, package_of
from inboxgen.runtime.faults.mssql_drivers import number_and_text
from inboxgen.runtime.faults.postgresql_drivers import error_fields
from inboxgen.targets.package import shared_context
from inboxgen.targets.package.standalone import StandaloneContext
from inboxgen.targets.rendering.render import render
from tests.databases.classifier.rendered import classifier_of


def standalone_names(inbox: Inbox) -> dict[str, Any]:
    """Return the functions of the standalone classifier by name."""
    context = StandaloneContext(inbox)
    names: dict[str, Any] = {}
    exec(render("package/standalone/classifier.py.j2", context, **shared_context(inbox)), names)
    return names


def compared_classifier(inbox: Inbox) -> Classifier:
    """Return the runtime's classifier, which fails the test whenever the standalone one disagrees."""
    classifier = classifier_of(inbox)
    diagnose = classifier.diagnose
    standalone = standalone_names(inbox)

    def compare(error: BaseException) -> Fault:
        fault = diagnose(error)
        expected = _intended(fault, error)
        assert standalone["classify"](error).value == expected.verdict, f"runtime: none differs on {error!r}"
        assert standalone["is_lock_timeout"](error) == (expected is Fault.LOCK_WAIT), repr(error)
        return fault

    classifier.diagnose = compare  # type: ignore[method-assign]
    return classifier


def _intended(fault: Fault, error: BaseException) -> Fault:
    """Return the standalone classifier's fault, given the runtime's. These are all of the intended differences."""
    *_, cause = _causes(error)
    # A lost connection takes precedence over the error's code.
    if isinstance(error, exc.DBAPIError) and error.connection_invalidated:
        return Fault.UNAVAILABLE
    # It does not read the statement, so a missing table, privilege or MySQL database is always OTHER.
    if fault is Fault.UNDEPLOYED or 1049 in (*cause.args, getattr(cause, "errno", None)):
        return Fault.OTHER
    # A stale plan has no code of its own.
    if error_fields(cause).routine == "RevalidateCachedQuery":
        return Fault.OTHER
    # It leaves the detection of a closed connection to SQLAlchemy.
    if type(error).__name__ == "InterfaceError" and str(error).endswith(" closed"):
        return Fault.OTHER
    # Before 1.19, mssql-python has no error numbers, so only its transient categories are recognized.
    category = getattr(cause, "driver_error", "")
    if category.endswith("violation") and not getattr(cause, "native_error", None):
        return Fault.OTHER
    # It finds the key's name only in SQL Server's English messages.
    if fault is Fault.UNIQUE_OURS and package_of(cause) in ("pyodbc", "pymssql", "mssql_python"):
        before_value = number_and_text(cause)[1].partition("(")[0]
        return fault if "Cannot insert" in before_value else Fault.UNIQUE_OTHER
    return fault
