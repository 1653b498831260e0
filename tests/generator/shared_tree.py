"""A repository whose runs of `inboxgen new` are shared with other cases, such as those on another database."""

from dataclasses import dataclass, field

from tests.support.releases import Tree
from tests.support.tree_copies import Run, copy_generated


@dataclass(frozen=True)
class SharedTree(Tree):
    """A tree that starts empty, and that only `generate` changes. The limits of `copy_generated` apply."""

    runs: list[Run] = field(default_factory=list)

    def generate(self, *arguments, spec=None):
        """Copy the result of `inboxgen new`, and return its output."""
        self.runs.append((spec or self.spec, *arguments))
        return copy_generated(self.root, *self.runs)
