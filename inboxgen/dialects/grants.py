"""The privileges that the consumers and the maintenance commands require."""

from abc import ABC, abstractmethod
from collections.abc import Sequence

from inboxgen.dialects.steps import BEFORE_DEPLOYING
from inboxgen.model import Inbox, Table


def operator_step(inbox: Inbox, when: str, grants: Sequence[str]) -> list[str]:
    """Return the lines of a manual step that gives `grants` to the operator, if the inbox has any maintenance."""
    if not (inbox.has_cli or inbox.retention):
        return []
    heading = f"{when}, grant these to the user that runs maintenance:"
    return [heading, *(f"{grant} TO operator_user;" for grant in grants)]


class Grants(ABC):
    """A builder of GRANT statements. The caller appends the `TO <user>` clause."""

    # Whether SELECT ... FOR UPDATE requires the UPDATE privilege, even if the rows are only deleted.
    locks_by_update = False

    @abstractmethod
    def in_schema(self, table: Table, name: str) -> str:
        """Return `name`, quoted and qualified with the schema of `table`."""

    @staticmethod
    def updates(inbox: Inbox) -> bool:
        """Return whether the consumers update existing markers."""
        return any(column.field in ("result", "state") for column in inbox.optional_columns)

    def deletes_markers(self, inbox: Inbox) -> bool:
        """Return whether a commit can escape the hold, which then deletes the marker of work that fails."""
        return True

    def marker_grant(self, inbox: Inbox) -> str:
        """Return the consumers' grant on the marker table."""
        privileges = "SELECT, INSERT"
        if self.updates(inbox):
            privileges += ", UPDATE"
        if self.deletes_markers(inbox):
            privileges += ", DELETE"
        return self._grant(privileges, inbox, inbox.table.name)

    def consumer_grants(self, inbox: Inbox) -> tuple[str, ...]:
        """Return the minimal grants for the consumers' database user."""
        grants = [self.marker_grant(inbox)]
        grants += [self._grant(table.privileges, inbox, table.name) for table in inbox.side_tables]
        return tuple(grants)

    def operator_grants(self, inbox: Inbox) -> tuple[str, ...]:
        """Return the grants for the database user that runs the maintenance commands."""
        privileges = "SELECT"
        if inbox.claim_columns or self.locks_by_update:
            privileges += ", UPDATE"
        if inbox.retention:
            privileges += ", DELETE"
        grants = [self._grant(privileges, inbox, inbox.table.name)]
        if dead_letters := inbox.dead_letter_table:
            grants.append(self._grant(dead_letters.privileges, inbox, dead_letters.name))
        return tuple(grants)

    def changed_operator_step(self, old: Inbox, new: Inbox) -> list[str]:
        """Return the lines of the operator's manual step, if maintenance needs a new grant.

        The step has all of the operator's grants, because the change may add the inbox's first maintenance command.
        """
        grants = self._maintenance_grants(new)
        if set(grants) <= set(self._maintenance_grants(old)):
            return []
        return operator_step(new, BEFORE_DEPLOYING, grants)

    def relay_grants(self, inbox: Inbox) -> tuple[str, ...]:
        """Return the grants for the database user that runs the commands `relay` and `outbox`, if they exist."""
        if not inbox.outbox:
            return ()
        return (self._grant("SELECT, UPDATE, DELETE", inbox, inbox.outbox.table.name),)

    def _maintenance_grants(self, inbox: Inbox) -> list[str]:
        grants = self.operator_grants(inbox)
        if inbox.telemetry:  # `stats --prometheus` also reads the outbox.
            grants += self.relay_grants(inbox)
        return list(dict.fromkeys(grants))

    def _grant(self, privileges: str, inbox: Inbox, table: str) -> str:
        return f"GRANT {privileges} ON {self.in_schema(inbox.table, table)}"
