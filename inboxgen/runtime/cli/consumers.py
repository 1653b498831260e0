"""Parses the argument that selects a consumer."""

from collections.abc import Mapping

from ..support.command_results import UsageError


class ConsumerNames:
    """The consumers of an inbox. `stored` maps the spec's names to the tables'."""

    def __init__(self, stored: Mapping[str, str]) -> None:
        self.stored = stored

    def stored_name(self, name: str) -> str:
        """Return a consumer's name in the tables, given that name or the spec's."""
        return name if name in self.stored.values() else self.stored.get(name, name)

    def check(self, name: str | None) -> None:
        """Reject a --consumer that matched no rows, unless it is in the spec."""
        if name is not None and name not in self.stored.values():
            raise UsageError(
                f"--consumer {name!r} is not in the spec and has no matching message. "
                f"Choose from: {', '.join(self.stored)}."
            )
