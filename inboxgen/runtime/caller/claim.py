"""The state of an inbox with `transaction: caller`."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from ..inbox.definition import InboxDefinition
from .guard import Guard


@dataclass(frozen=True)
class Deduplicator:
    """An inbox in caller mode. `guards` has the special ones, by dialect name."""

    inbox: InboxDefinition
    guards: Mapping[str, type[Guard]] = field(default_factory=dict[str, type[Guard]])
