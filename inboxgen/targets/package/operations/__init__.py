"""Select the modules that wire the generated command line, and build their template contexts."""

from typing import TYPE_CHECKING

from inboxgen.model import Dialect, Inbox
from inboxgen.targets.package.operations.commands import MainContext
from inboxgen.targets.package.operations.dead_letters import ReplayContext
from inboxgen.targets.package.operations.decode import DecodeContext
from inboxgen.targets.package.operations.probe import ProbeContext
from inboxgen.targets.package.operations.purge import PurgeContext
from inboxgen.targets.package.operations.relay import RelayContext
from inboxgen.targets.package.operations.seed import SeedContext
from inboxgen.targets.package.operations.state import StateContext
from inboxgen.targets.package.shared import SharedContext

if TYPE_CHECKING:
    from _typeshed import DataclassInstance

# The public names of the commands that applications can also call from Python.


def operation_modules(inbox: Inbox) -> dict[str, DataclassInstance]:
    """Return the context of `__main__` and of each module that it needs, by its path in the package."""
    main = MainContext(inbox)
    if not main.commands:
        return {"__main__": main}
    shared = SharedContext(inbox)
    contexts: dict[str, DataclassInstance] = {
        "__init__": shared,
        "probe": ProbeContext(inbox),
        "state": StateContext(inbox),
    }
    if "sweep" in main.commands:
        contexts["sweep"] = shared
    if "decode" in main.commands:
        contexts["decode"] = DecodeContext(inbox)
    if inbox.letters:
        contexts["dead_letters"] = ReplayContext(inbox)
    if Dialect.POSTGRESQL in inbox.dialects:
        contexts["pooling"] = shared  # A log message advises applications to import it.
    modules = {f"operations/{name}": context for name, context in contexts.items()}
    return {"__main__": main, **modules, **maintenance_modules(inbox)}


def maintenance_modules(inbox: Inbox) -> dict[str, DataclassInstance]:
    """Return the modules of `purge`, `seed` and the outbox's commands, which exist with `transaction: caller` too."""
    modules: dict[str, DataclassInstance] = {}
    if inbox.retention:
        modules["operations/purge"] = PurgeContext(inbox)
    if inbox.seed:
        modules["operations/seed"] = SeedContext(inbox, inbox.seed)
    if inbox.outbox:
        modules["operations/relay"] = RelayContext(inbox)
        modules["__main__"] = MainContext(inbox)
    return {"operations/__init__": SharedContext(inbox), **modules} if modules else {}
