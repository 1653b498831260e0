"""What `verify` expects to find in a database."""

from dataclasses import dataclass

from inboxgen.model.inbox import Inbox


@dataclass(frozen=True, slots=True)
class Deployed:
    """The inbox of a fully migrated database and, if it is known, the `earlier` one that lacks the last `revision`."""

    inbox: Inbox
    earlier: Inbox | None = None
    revision: str = ""
