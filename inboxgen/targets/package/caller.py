"""The modules of a package with `transaction: caller`, and the contexts of `package/caller/`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from inboxgen.model import Inbox
from inboxgen.targets.package.classifier import ClassifierContext
from inboxgen.targets.package.faults import FaultsContext
from inboxgen.targets.package.guards import GuardsContext
from inboxgen.targets.package.key import KeyContext
from inboxgen.targets.package.models import ModelsContext
from inboxgen.targets.package.operations import OperationsContext
from inboxgen.targets.package.operations.purge import PurgeContext
from inboxgen.targets.package.operations.seed import seed_modules
from inboxgen.targets.package.shared import SharedContext
from inboxgen.targets.package.statements import StatementsContext

if TYPE_CHECKING:
    from _typeshed import DataclassInstance


@dataclass(frozen=True)
class CallerContext(GuardsContext):
    """The context of the template `source`."""

    source: str

    @property
    def functions(self) -> list[str]:
        """The names of the consumers' functions."""
        return sorted(f"deduplicate_{consumer.identifier}" for consumer in self.inbox.consumers)


@dataclass(frozen=True)
class CallerOperationsContext(OperationsContext):
    """The context of the helpers that `purge` and `seed` need."""

    source: str = "caller/operations"


def caller_modules(inbox: Inbox) -> dict[str, DataclassInstance]:
    """Return the context of each module, by its path in the package."""
    shared = SharedContext(inbox)
    models = ModelsContext(inbox)
    modules: dict[str, DataclassInstance] = {
        "models": models,
        "statements": StatementsContext(),
        "key": KeyContext(inbox),
        "classifier": ClassifierContext(inbox),
        "faults/__init__": shared,
    }
    modules |= {f"faults/{name}": FaultsContext(inbox) for name in shared.fault_modules}
    for name in ("__init__", "consumers", "guards", "lost_work", "runtime"):
        modules[name] = CallerContext(inbox, f"caller/{name}")
    if models.custom_types:
        modules["column_types"] = models
    if inbox.retention or inbox.seed:
        modules["operations/__init__"] = CallerOperationsContext(inbox)
    if inbox.retention:
        modules["operations/purge"] = PurgeContext(inbox)
    modules |= seed_modules(inbox)
    return modules
