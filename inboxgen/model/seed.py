"""The existing table that a new inbox is seeded from."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Seed:
    """A source table, and the user's SQL expressions over its columns.

    Attributes:
        page_by: The names of the columns that order the pages.
        key: The (key field, expression) pairs. A field that has a default may be missing.
        time: Empty if the markers get the time of seeding.
    """

    table: str
    page_by: tuple[str, ...]
    key: tuple[tuple[str, str], ...]
    consumer: str
    processed: str
    time: str = ""
    schema: str = ""
