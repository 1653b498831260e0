"""Find an `await` that lets another request run while a sync claim holds its lock."""

from __future__ import annotations

import ast
from collections.abc import Iterator

from inboxgen.lint.paths import Claim
from inboxgen.lint.rules import Violation, at_call
from inboxgen.lint.scope_changes import OpenTransaction
from inboxgen.lint.values import Call, Caller, Function


def check_after_claim(claim: Claim) -> Iterator[Violation]:
    """Check the calls between a sync claim and its commit. One report is enough, because the fix is the same."""
    suspects = [call for call in claim.tracer.calls if call is not claim.call and _can_suspend(call)]
    if suspects and (call := next(filter(OpenTransaction(claim).contains, suspects), None)):
        yield at_call("W123", call, "is awaited while a sync claim holds its lock")


def _can_suspend(call: Call) -> bool:
    # Below a sync function, the coroutine has an event loop of its own, as with `asyncio.run`.
    scopes = [call.scope, *(site.scope for site in call.context if isinstance(site, Caller))]
    if not all(isinstance(scope.function, ast.AsyncFunctionDef) for scope in scopes):
        return False
    # The application's own coroutine suspends only at a call inside it, which is traced too.
    is_awaited = any(isinstance(node, ast.Await) and node.value is call.node for node in call.scope.values)
    return is_awaited and not isinstance(call.target, Function)
