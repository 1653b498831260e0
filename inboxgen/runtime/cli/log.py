"""The logger of maintenance work."""

from logging import Logger

from ..inbox.definition import InboxDefinition


def operations_log(inbox: InboxDefinition) -> Logger:
    """Return the logger of the commands, and of their functions such as `purge`."""
    return inbox.log.getChild("operations")
