"""Keeps the broker-side names of existing consumers, and reports the ones that change."""

from inboxgen.changes.rejections import rejection
from inboxgen.diagnostics import RepositoryError
from inboxgen.model import Inbox
from inboxgen.model.history import KeptName

# Earlier releases used the consumer's name in the spec, whatever its `stored_as`.
_LEGACY_PATTERNS = {
    "kafka": "{inbox}-{consumer}",
    "nats": "{consumer}",
    "redis": "{consumer}",
    "celery": "{inbox}.{consumer}",
    "dramatiq": "{inbox}.{consumer}",
}

_UNKNOWN_NAME = "a worker that does not know a name discards its messages"
_DRAIN = "drain the queued and delayed messages"


def legacy_names(recorded: Inbox) -> tuple[KeptName, ...]:
    """Return the names that earlier releases generated for `recorded`, where they differ from the default."""
    rule = recorded.name_rule
    if recorded.transport is None or rule is None:
        return ()
    broker = recorded.transport.broker
    names = []
    for consumer in recorded.consumers:
        name = _LEGACY_PATTERNS[broker].format(inbox=recorded.name, consumer=consumer.name)
        # An invalid name cannot exist on the broker.
        if not rule.problem(name) and name != rule.default(recorded.name, consumer.stored_name):
            names.append(KeptName(broker, consumer.stored_name, name))
    return tuple(sorted(names))


def reject_shared_names(inbox: Inbox) -> None:
    """Raise RepositoryError if a consumer would take the name that the lock file keeps for another."""
    owners: dict[str, str] = {}
    errors = []
    for consumer in inbox.consumers:
        name = inbox.broker_name(consumer)
        owner = owners.setdefault(name, consumer.name)
        if owner != consumer.name:
            errors.append(rejection("R623", inbox, f"{owner} and {consumer.name}", name))
    if errors:
        raise RepositoryError(errors)


def changed_name_notes(old: Inbox, new: Inbox) -> tuple[str, ...]:
    """Return a note for each consumer whose name on the broker changes."""
    rule = new.name_rule
    if rule is None or rule != old.name_rule:
        return ()
    if rule.is_address:
        consequence = (
            f"{_UNKNOWN_NAME}. Stop its producers, {_DRAIN}, deploy to every worker, then send to the new name"
        )
    else:
        consequence = (
            "unless it already exists, it starts at the oldest message, and repeats those that have no marker. "
            "To keep the position, stop the workers, and create it at the old one's position before you deploy"
        )
    before = {consumer.stored_name: old.broker_name(consumer) for consumer in old.consumers}
    notes = []
    for consumer in new.consumers:
        name = new.broker_name(consumer)
        previous = before.get(consumer.stored_name, name)
        if previous != name:
            notes.append(
                f"the {rule.term} of {consumer.name} changes from {previous!r} to {name!r}: {consequence}. "
                f"To keep the old name, set `broker_name` to {previous!r}"
            )
    return tuple(notes)


def task_order_notes(old: Inbox | None, new: Inbox) -> list[str]:
    """Return the deployment order for added and removed Celery tasks or Dramatiq actors."""
    notes = []
    if added := _tasks_only_in(new, old):
        notes.append(
            f"adding {added}: {_UNKNOWN_NAME}. Deploy to every worker on the queue before any producer sends them. "
            "Before a rollback, stop those producers and drain the queue"
        )
    if old and (removed := _tasks_only_in(old, new)):
        notes.append(
            f"removing {removed}: {_UNKNOWN_NAME}. Stop the producers and {_DRAIN} before you deploy to any worker"
        )
    return notes


def _tasks_only_in(one: Inbox, other: Inbox | None) -> str:
    """Name the tasks or actors whose consumers `other` does not run on the same broker, or return ""."""
    rule = one.name_rule
    if rule is None or not rule.is_address:
        return ""
    shared = {consumer.stored_name for consumer in other.consumers} if other and other.name_rule == rule else set()
    names = [repr(one.broker_name(consumer)) for consumer in one.consumers if consumer.stored_name not in shared]
    plural = "s" if len(names) > 1 else ""
    return f"the {rule.term}{plural} {', '.join(names)}" if names else ""
