"""The content of a revision, independent of its output format."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from inboxgen.dialects.steps import Steps
from inboxgen.model import Dialect


@dataclass(frozen=True, slots=True)
class Migration:
    """The steps for each dialect in both directions.

    `slug` is part of the file names. `order` holds the deployment notes, as paragraphs. `drops_inbox` lists the
    dialects on which the downgrade drops the marker table. `earlier_dialects` is set if the migration adds a
    dialect, and lists those that already have the inbox. `order_by_dialect` replaces `order` in the SQL files, if the
    notes differ between databases.
    """

    slug: str
    order: str
    up: Mapping[Dialect, Steps]
    down: Mapping[Dialect, Steps]
    drops_inbox: tuple[Dialect, ...] = ()
    earlier_dialects: tuple[Dialect, ...] = ()
    order_by_dialect: Mapping[Dialect, str] = field(default_factory=dict)
