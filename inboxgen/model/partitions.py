"""The names of hash partitions and their indexes. They are stored in databases, so these rules must not change."""

from inboxgen.model.inbox import Inbox
from inboxgen.names import MAX_IDENTIFIER_BYTES, shorten, snake_case


def partition_prefix(name: str) -> str:
    """Return what precedes the partition number in the names that derive from `name`."""
    return shorten(name, MAX_IDENTIFIER_BYTES - len("_p999")) + "_p"


def table_prefix(inbox: Inbox) -> str:
    """Return the prefix of the partitions. It uses the inbox's name, so renaming the table does not affect it."""
    return partition_prefix(f"{snake_case(inbox.name)}_markers")


def partition_names(inbox: Inbox) -> list[str]:
    """Return the names of the partitions in the order of their remainders. An ordinary table has none."""
    count = inbox.table.partitioning.count if inbox.table.partitioning else 0
    return [f"{table_prefix(inbox)}{number}" for number in range(count)]
