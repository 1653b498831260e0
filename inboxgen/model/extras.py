"""The optional parts of a standalone package, and the advice for adding one."""

from enum import StrEnum

from inboxgen.model.inbox import Inbox


class Extra(StrEnum):
    """An entry of the spec's `extras`."""

    SERVICE_SESSION = "service_session"
    SCOPED_SESSION = "scoped_session"
    SIMULATE_COMMITS = "simulate_commits"


def extras_of(inbox: Inbox) -> list[Extra]:
    """Return the optional parts that the package has."""
    is_present = {
        Extra.SERVICE_SESSION: inbox.service_session,
        Extra.SCOPED_SESSION: inbox.scoped_sessions,
        Extra.SIMULATE_COMMITS: inbox.simulate_commits,
    }
    return [extra for extra in Extra if is_present[extra]]


def extras_line(inbox: Inbox, added: Extra) -> str:
    """Return the spec's line that has `added` and the inbox's present extras."""
    return f"extras: [{', '.join(extra for extra in Extra if extra in (*extras_of(inbox), added))}]"


def service_session_hint(inbox: Inbox) -> str:
    """Return the words to append to advice that names `service_session`, if the package lacks it."""
    if inbox.service_session:
        return ""
    return f"; to get service_session, write `{extras_line(inbox, Extra.SERVICE_SESSION)}` in the spec and regenerate"
