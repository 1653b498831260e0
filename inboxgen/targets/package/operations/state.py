"""The context of `operations/state.py.j2`."""

from dataclasses import dataclass

from inboxgen.dialects.adopted import may_be_adopted
from inboxgen.dialects.literals import stored
from inboxgen.model import Inbox
from inboxgen.targets.rendering.render import python_literal

# The columns of a claim that the commands read. By default, each is named after its field.
_CLAIM_FIELDS = ("state", "attempt", "token", "leased_until", "reason")


@dataclass(frozen=True)
class StateContext:
    """The settings that determine how the commands interpret a marker."""

    inbox: Inbox

    @property
    def column_backfills(self) -> str:
        """The source of a dictionary with the value that older markers have in each added key column."""
        backfills = self.inbox.key_backfills
        added = [column for column in self.inbox.key if column.field in backfills]
        return repr({column.column: stored(column.type, backfills[column.field]) for column in added})

    @property
    def marker_options(self) -> str:
        """The keyword arguments of `Markers` or `Claims`, each with a leading comma."""
        inbox = self.inbox
        renamed_columns = {
            column.field: column.column
            for column in inbox.claim_columns
            if column.field in _CLAIM_FIELDS and column.column != column.field
        }
        return keyword_arguments(
            **renamed_columns,
            retention=inbox.retention and int(inbox.retention.window.total_seconds()),
            adopted=may_be_adopted(inbox),
            versioned=tuple(consumer.stored_name for consumer in inbox.consumers if consumer.ignore_older),
        )


def keyword_arguments(**values: object) -> str:
    """Return the source of the arguments whose value is true, each with a leading comma."""
    return "".join(f", {name}={python_literal(value)}" for name, value in values.items() if value)
