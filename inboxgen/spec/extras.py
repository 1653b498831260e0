"""Validates `extras`, the optional parts of a standalone package."""

from __future__ import annotations

from inboxgen.model.extras import Extra
from inboxgen.spec.report import Report
from inboxgen.spec.shape import Spec
from inboxgen.spec.target import check_duplicates


def extras(spec: Spec, report: Report) -> set[Extra]:
    """Return the optional parts that the package has. With a runtime, it has all of them."""
    check_duplicates(report, "extras")
    if spec.runtime != "none":
        return set(Extra)
    # `app.scoped_sessions` counts only where it is written.
    scoped_sessions = spec.app.scoped_sessions if spec.app and report.has("app", "scoped_sessions") else None
    if spec.extras is None:
        return set(Extra) - {Extra.SCOPED_SESSION} if scoped_sessions is False else set(Extra)
    listed = {extra for extra in Extra if extra in spec.extras}
    is_valid = not (report.is_invalid("extras") or report.is_invalid("app", "scoped_sessions"))
    if is_valid and scoped_sessions not in (None, Extra.SCOPED_SESSION in listed):
        report.key(
            ("app", "scoped_sessions"),
            "E326",
            f"`scoped_sessions: {str(scoped_sessions).lower()}` cannot be combined with `extras` "
            f"that {'lack' if scoped_sessions else 'list'} `scoped_session`",
            "both keys decide whether the package supports scoped sessions",
            "delete `app.scoped_sessions`, and list `scoped_session` in `extras` only if you use one",
        )
    return listed
