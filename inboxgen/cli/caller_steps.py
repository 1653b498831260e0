"""The manual steps of `transaction: caller` and `runtime: none`, and of a switch between the modes."""

from __future__ import annotations

from inboxgen.model import Api, Inbox
from inboxgen.model.extras import service_session_hint
from inboxgen.repository.plan import Plan
from inboxgen.spec.normal import from_normal_form


def caller_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """List the calls that the application must add or replace."""
    previous = _previous(plan)
    return [*_call_steps(inbox, previous), *_purge_steps(inbox, previous)]


def route_test_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """Recommend the route test when the application first becomes responsible for the commit."""
    previous = _previous(plan)
    if not inbox.caller_transaction or (previous and previous.caller_transaction):
        return []
    return ["test your own route with inboxgen.testing.assert_applied_once: see docs/route-test.md in the manual"]


def _previous(plan: Plan) -> Inbox | None:
    return from_normal_form(plan.before.spec) if plan.before and plan.before.spec else None


def _call_steps(inbox: Inbox, previous: Inbox | None) -> list[str]:
    known = set()
    if previous and previous.caller_transaction:
        if not inbox.caller_transaction:
            code = "after each claim_... call" if previous.standalone else "of each deduplicate_... block"
            return [f"move the code {code} to its handler"]
        loses_blocks = inbox.standalone and not previous.standalone
        if not loses_blocks:
            known = {consumer.identifier for consumer in previous.consumers}
    added = [consumer.identifier for consumer in inbox.consumers if consumer.identifier not in known]
    if not (inbox.caller_transaction and added):
        return []
    if inbox.standalone:
        prefix = "await " if inbox.api is Api.ASYNC else ""
        calls = " or ".join(f"{prefix}claim_{name}(session, key)" for name in added)
        return [
            f"do each message's work only if {calls} (from {inbox.module}) returns True, commit, then acknowledge. "
            "If that work commits or rolls back by itself, run it in "
            f"service_session(session){service_session_hint(inbox)}"
        ]
    blocks = " or ".join(f"deduplicate_{name}" for name in added)
    return [f"wrap each message's work in {blocks} (from {inbox.module}), commit, then acknowledge"]


def _purge_steps(inbox: Inbox, previous: Inbox | None) -> list[str]:
    if inbox.has_cli or not inbox.retention:
        return []
    step = f"schedule {inbox.module}.purge(sessions)"
    if not (previous and previous.retention):
        return [step]
    return [f"{step} instead of `python -m {inbox.module} purge`"] if previous.has_cli else []
