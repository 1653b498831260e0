"""Find a nested Flask context or a `remove()` that gives a scoped session a transaction without the marker.

`service_session` joins such later sessions, so its code is not checked.
"""

from collections.abc import Iterable, Iterator

from inboxgen.lint import database
from inboxgen.lint.flow import Step
from inboxgen.lint.paths import Claim
from inboxgen.lint.rules import Violation, at_call
from inboxgen.lint.values import Call, Caller, Manager, Provider, Site


def check_nested_contexts(calls: Iterable[Call]) -> Iterator[Violation]:
    """Check calls that all run in the marker's transaction, such as those of a handler."""
    for call in filter(_opens_context, calls):
        yield at_call("W118", call, "opens a nested Flask context inside the transaction")


def check_after_claim(claim: Claim) -> Iterator[Violation]:
    """Check the calls between a new message's claim and its commit."""
    suspects = [call for call in claim.tracer.calls if _opens_context(call) or _discards_marker(call, claim)]
    if not suspects:
        return
    inside = list(filter(OpenTransaction(claim).contains, suspects))
    yield from check_nested_contexts(inside)
    for call in inside:
        if _discards_marker(call, claim):
            yield at_call("W118", call, "discards the scoped session inside the transaction")


def _opens_context(call: Call) -> bool:
    return call.method == "app_context" and not database.service_sessions(call)


def _discards_marker(call: Call, claim: Claim) -> bool:
    """Return whether a call is the `remove()` of the claim's scoped session."""
    is_removal = call.method == "remove" and claim.transaction.operation(call.target) == "remove"
    return is_removal and not database.service_sessions(call)


class OpenTransaction:
    """The code that runs while a claim's marker is uncommitted."""

    def __init__(self, claim: Claim) -> None:
        paths = claim.if_new
        self._claim = claim.call
        is_claim = set(paths.starts).__contains__
        self._before_commit = paths.flow.leading_to(paths.commits, is_claim)
        ends = {step for step in paths.ends if step.call and not self._has_other_session(step.call)}
        self._pending = paths.flow.reachable(paths.starts, ends.__contains__)
        after_end = [*step.successors for step in self._pending & ends]
        self._later = paths.flow.reachable(after_end, is_claim)

    def contains(self, call: Call) -> bool:
        """Return whether a call is known to run after the claim, and before its commit."""
        if any(_steps_at(self._pending, service) for service in database.service_sessions(call)):
            return True
        if _steps_at(self._later, call.site):
            return False  # It may be cleanup, such as a `finally` clause.
        steps = _steps_at(self._pending, call.site)
        if _opens_context(call):
            # The flow omits what a generator does before its `yield`, so use the call of that generator.
            generators = [
                site for site in call.context if isinstance(site, Caller) and isinstance(site.value, Provider)
            ]
            steps += [*_steps_at(self._pending, site) for site in generators]
        return not self._before_commit.isdisjoint(steps)

    def statements(self) -> list[Site]:
        """Return the statements that are known to start after the claim, and before its commit."""
        starts = {step.statement for step in self._pending & self._before_commit}
        later = {step.statement for step in self._later}
        sites = [site for site in starts - later if site]
        return sorted(sites, key=lambda site: (site.scope.source.path, site.node.lineno, site.node.col_offset))

    def _has_other_session(self, call: Call) -> bool:
        """Return whether a call runs in a service or a nested context, where a commit is not the marker's."""
        managers = [site for site in call.context if isinstance(site, Manager) and site not in self._claim.context]
        is_nested = any(site.value.name.endswith(".app_context()") for site in managers)
        return is_nested or database.is_in_service_session(call)


def _steps_at(steps: Iterable[Step], site: Site) -> list[Step]:
    return [step for step in steps if step.call and step.call.node is site.node and step.call.scope is site.scope]
