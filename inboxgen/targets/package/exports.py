"""The context of `package/__init__.py.j2`: the package's public names."""

from dataclasses import dataclass

from inboxgen.model import Inbox
from inboxgen.model.exports import exported_names
from inboxgen.targets.package.messages import has_references


@dataclass(frozen=True)
class ExportsContext:
    """The names that the package re-exports from its modules."""

    inbox: Inbox

    @property
    def imports(self) -> list[tuple[str, str]]:
        """The (module, name) pairs to import."""
        return [(module, name) for module, names in _names_by_module(self.inbox).items() for name in names]

    @property
    def public_names(self) -> list[str]:
        """The names in `__all__`, in isort's order: constants, classes, then functions."""
        names = [name for _, name in self.imports]
        return sorted(names, key=lambda name: (not name.isupper(), name.islower(), name))


def _names_by_module(inbox: Inbox) -> dict[str, list[str]]:
    messages = [message.name for message in inbox.messages]
    # A published message can have the name of an export. See `spec/name_conflicts.py`.
    modules = {
        module: [name for name in names if name not in messages] for module, names in exported_names(inbox).items()
    }
    modules["messages"] = [*messages, "Reference"] if has_references(inbox.messages) else messages
    return modules
