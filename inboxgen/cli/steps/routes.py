"""The step that connects a webhook's provider to the routes of added consumers."""

from inboxgen.cli.steps.consumers import added_consumers
from inboxgen.model import Inbox
from inboxgen.repository.plan.decisions import Action
from inboxgen.repository.plan.planner import Plan
from inboxgen.targets.package.webhook import has_verify_module


def route_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """Name each new route. Until the provider knows its URL, the consumer is healthy but receives nothing."""
    previous = plan.previous if plan.previous and plan.previous.is_webhook else None
    return [*_tenant_steps(inbox, previous, plan), *_registration_steps(inbox, previous)]


def tenant_advice(inbox: Inbox) -> str:
    """Describe the two functions that the routes need if the spec reads a parameter of the URL."""
    verify = "`verify(request, secrets)` is your check of the signature"
    if has_verify_module(inbox):
        verify = f"import `verify` from {inbox.module}.verify"
    return (
        f"{verify}\n     Write `secrets_of({', '.join(inbox.url_parameters)})`, which returns that tenant's secrets. "
        "See `inboxgen explain docs/webhooks.md`."
    )


def _tenant_steps(inbox: Inbox, previous: Inbox | None, plan: Plan) -> list[str]:
    if previous is None or inbox.url_parameters == previous.url_parameters:
        return []
    steps = []
    is_new = any(step.path == f"{inbox.package}/verify.py" and step.action is Action.CREATE for step in plan.changes)
    if has_verify_module(inbox) and not is_new and not (inbox.url_parameters and previous.url_parameters):
        steps.append("delete verify.py, and run `inboxgen new` again, because `verify` now takes other arguments")
    if not inbox.url_parameters:
        return [*steps, "remove `secrets_of` from the call of `webhooks`"]
    names = " and ".join(inbox.url_parameters)
    if previous.letters:
        steps.append(f"before you deploy, let the previous release finish its stored events, which lack {names}")
    mount = f"add the routes under a prefix with {names}, pass `secrets_of`, and register each tenant's URL"
    return [*steps, f"{mount}; {tenant_advice(inbox)}"]


def _registration_steps(inbox: Inbox, previous: Inbox | None) -> list[str]:
    paths = [f"/{consumer.name}" for consumer in added_consumers(inbox, previous)]
    if not paths:
        return []
    subject = paths[0] if len(paths) == 1 else f"each of {', '.join(paths)}"
    return [
        f"register the URL of {subject} with the provider, and give the application its secret"
        "\n     A consumer gets only the events that are posted to its own route."
    ]
