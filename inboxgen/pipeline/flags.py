"""The options of a run, under their names on the command line."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Flags:
    """The options of `new`, whose help describes them. The other commands plan a run with few or none."""

    init_alembic: bool = False
    configure: bool = False
    after: str = ""
    force: bool = False
    accept: tuple[str, ...] = ()
    accept_key_paths: bool = False
    settled: bool = False
    amend: bool = False
    replace: str = ""
    squashed: bool = False
    allow_older_version: bool = False
    dry_run: bool = False

    @property
    def ask_for_change(self) -> bool:
        """Whether an option can change files although the spec is unchanged."""
        return any(
            (self.init_alembic, self.configure, self.after, self.accept, self.settled, self.amend, self.squashed)
        )


NO_FLAGS = Flags()
