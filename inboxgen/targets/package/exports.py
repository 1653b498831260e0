"""The context of `package/__init__.py.j2`: the package's public names."""

from __future__ import annotations

from dataclasses import dataclass

from inboxgen.model import Inbox
from inboxgen.targets.package import external, operations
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
    modules = {
        "classifier": ["Verdict", "classify"],
        "key": ["MessageKey"],
        "messages": [message.name for message in inbox.messages],
        "models": ["Marker"],
    }
    if inbox.fallback:
        modules["key"].append("KafkaCoordinates")
    if has_references(inbox.messages):
        modules["messages"].append("Reference")
    if inbox.outbox:
        modules["outbox"] = ["publish"]
    modules |= _caller_names(inbox) if inbox.caller_transaction else _managed_names(inbox, modules["messages"])
    for function in ("after_commit", "service_session"):
        if function not in modules["messages"]:  # not reserved, because an existing spec may use the name
            modules.setdefault("runtime", []).append(function)
    return modules | operations.exports(inbox)


def _caller_names(inbox: Inbox) -> dict[str, list[str]]:
    blocks = [f"deduplicate_{consumer.identifier}" for consumer in inbox.consumers]
    claims = [f"claim_{consumer.identifier}" for consumer in inbox.consumers]
    message_names = {message.name for message in inbox.messages}
    return {
        # `claim_*` is not reserved, because an existing spec may use the name.
        "consumers": blocks + [name for name in claims if name not in message_names],
        "_core.errors": ["AtomicityError", "RefusedWithoutMarker"],
    }


def _managed_names(inbox: Inbox, message_names: list[str]) -> dict[str, list[str]]:
    modules = {
        "consumers": [f"consume_{consumer.identifier}" for consumer in inbox.consumers],
        "runtime": ["AtomicityError", "Handled", "Outcome", "RefusedWithoutMarker"],
    }
    if "PermanentFailure" not in message_names:  # not reserved, because an existing spec may use the name
        modules["runtime"].append("PermanentFailure")
    if inbox.app and inbox.app.sessions:
        modules["runtime"].append("app_sessions")
    if any(consumer.is_external for consumer in inbox.consumers):
        modules |= external.EXPORTS
    if batch_functions := [f"consume_{consumer.identifier}_batch" for consumer in inbox.consumers if consumer.batch]:
        modules["batches"] = ["Failed", *batch_functions]
    if inbox.letters:
        modules["dead_letters"] = ["Failure"]
        modules["failures"] = ["note_delivery", "record_failure"]
    return modules
