"""The notes that `inboxgen new` prints about the message key."""

from inboxgen.model import Dialect, Inbox, Kind


def key_notes(inbox: Inbox) -> tuple[str, ...]:
    """Return a warning for each key column that rejects ordinary ids."""
    if Dialect.MSSQL not in inbox.dialects:
        return ()
    return tuple(
        f"warning: SQL Server ignores trailing zero bytes, so a `{column.field}` that ends with one is rejected. "
        f"That is 1 in 256 random ids. If every id has {column.type.length} bytes, declare the column as "
        f"`{{type: {column.type}, fixed_length: true}}`. Otherwise pass the ids in hexadecimal, as "
        f"`ascii({2 * column.type.length})`"
        for column in inbox.key
        if column.type.kind is Kind.BYTES and not column.fixed_length
    )
