"""What a step that names one of the package's commands says about its database."""

from inboxgen.model import Inbox


def connection_hint(inbox: Inbox) -> str:
    """Return the remark that follows a command, unless the spec names the application's sessions."""
    has_sessions = inbox.app and inbox.app.sessions
    return "" if has_sessions else " (it needs DATABASE_URL, --url or --sessions)"
