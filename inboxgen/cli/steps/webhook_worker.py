"""The steps that keep a webhook's stored requests from waiting for a worker that nobody runs."""

from inboxgen.cli.steps.connection import connection_hint
from inboxgen.cli.steps.consumers import added_consumers
from inboxgen.model import Dialect, Inbox

_INDENT = "\n     "


def worker_steps(inbox: Inbox, previous: Inbox | None) -> list[str]:
    """Describe what to run when `broker.worker` is added or removed, or when its consumers change."""
    if not (previous and previous.queues_requests):
        if not inbox.queues_requests:
            return []
        return [*_start_steps(inbox, None), *_provider_steps(inbox), *_first_worker_steps(inbox, previous)]
    steps = _removed_consumer_steps(inbox, previous)
    if inbox.queues_requests:
        return [*steps, *_start_steps(inbox, previous), *_renamed_consumer_steps(inbox, previous)]
    if inbox.letters:  # Otherwise, the migration aborts while the table has a request.
        steps.append(
            f"keep the worker running until every route has this code. Then stop it, and run {_replay(inbox)}"
            f"{_INDENT}That applies the requests that still wait. Nothing else will, and their provider got a response."
            + _changed_limit(inbox, previous)
        )
    return steps


def _start_steps(inbox: Inbox, previous: Inbox | None) -> list[str]:
    names = " ".join(consumer.name for consumer in added_consumers(inbox, previous))
    if not names:
        return []
    step = (
        f"keep `python -m {inbox.module} run {names}` running{connection_hint(inbox)}"
        f"{_INDENT}A route only stores each request. This worker calls the handler, and retries it."
    )
    if inbox.table.per_tenant:
        step += f"{_INDENT}Each tenant needs a worker of its own, whose --sessions use that tenant's schema."
    return [step]


def _provider_steps(inbox: Inbox) -> list[str]:
    preset = inbox.producer.preset if inbox.producer else ""
    if preset == "github" and not {Dialect.MYSQL, Dialect.MARIADB}.isdisjoint(inbox.dialects):
        return [
            "check that the database's `max_allowed_packet` is at least 64 MB; MariaDB's default is 16 MB"
            f"{_INDENT}A request above half of it gets 503, and GitHub never retries."
        ]
    if preset == "stripe":
        return [
            "if a handler edits draft invoices on `invoice.created`, give that event an inbox without `worker`"
            f"{_INDENT}Stripe charges an hour after the route's 204, even if the handler is still failing."
        ]
    return []


def _first_worker_steps(inbox: Inbox, previous: Inbox | None) -> list[str]:
    if not (previous and previous.is_webhook and previous.letters):
        return []
    return [
        f"when every route has this code, run {_replay(inbox)} once"
        f"{_INDENT}The worker does not take the events that failed or were interrupted before."
        + _changed_limit(inbox, previous)
    ]


def _removed_consumer_steps(inbox: Inbox, previous: Inbox) -> list[str]:
    names = " and ".join(consumer.name for consumer in added_consumers(previous, inbox))
    if not names:
        return []
    return [
        f"before you deploy, remove the URL of {names} at the provider, and let the old worker finish its requests"
        f"{_INDENT}This code cannot apply them. `python -m {inbox.module} dead-letters check` reports any left."
    ]


def _renamed_consumer_steps(inbox: Inbox, previous: Inbox) -> list[str]:
    old_names = {consumer.stored_name: consumer.name for consumer in previous.consumers}
    return [
        f"in the worker's command, replace {old_name} with {consumer.name}"
        for consumer in inbox.consumers
        if (old_name := old_names.get(consumer.stored_name, consumer.name)) != consumer.name
    ]


def _changed_limit(inbox: Inbox, previous: Inbox) -> str:
    if inbox.max_failures == previous.max_failures:
        return ""
    return f"{_INDENT}`dead_letters.max_failures` changes from {previous.max_failures} to {inbox.max_failures}."


def _replay(inbox: Inbox) -> str:
    return f"`python -m {inbox.module} dead-letters replay --all`"
