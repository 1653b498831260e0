"""Check the code between a claim and its commit, and the response that follows."""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterator
from dataclasses import replace

from inboxgen.lint import database, recovery, responses, rules
from inboxgen.lint.database import Transaction
from inboxgen.lint.flow import Flow, Step, reachable
from inboxgen.lint.parameters import has_committing_dependency
from inboxgen.lint.results import TEST_RESULT
from inboxgen.lint.rules import Violation, at_call
from inboxgen.lint.tracer import Tracer
from inboxgen.lint.values import Call, Caller, Class, Function, Manager, Scope, Site


def check_until_commit(
    claim: Call, tracer: Tracer, transaction: Transaction, tables: Collection[str]
) -> Iterator[Violation]:
    """Check the calls that run after a claim and before its commit."""
    paths = _Paths(claim, tracer, transaction, is_new=True)
    calls = paths.calls_before_commit()
    # A retry around the claim repeats the claim too.
    inside = [replace(call, context=_inner_context(call, claim)) for call in calls]
    # Unlike in a block, the application may catch an error here, provided that it then does not commit.
    yield from (found for found in rules.check_transactional(inside, transaction) if found.code != "L104")
    yield from rules.check_marker_writes(inside, transaction, tables)
    for call in (claim, *calls):
        for catcher in paths.committing_catchers(call):
            yield Violation("L112", "a caught error reaches the commit without a rollback", catcher, call.context)
    if _Paths(claim, tracer, transaction, is_new=False).commits_untested_write():
        yield replace(at_call("L109", claim, "is followed by a write before its result is tested"), fix=TEST_RESULT)


def calls_before_commit(claim: Call, tracer: Tracer, transaction: Transaction) -> list[Call]:
    """Return the calls that a new message makes between a claim and its commit."""
    return _Paths(claim, tracer, transaction, is_new=True).calls_before_commit()


def check_responses(
    claim: Call, tracer: Tracer, transaction: Transaction, tables: Collection[str]
) -> Iterator[Violation]:
    """Check that a new message gets no error response if its marker is committed. `claim` may also open a block."""
    errors = list(responses.returned_errors(tracer, _root(claim)))
    may_delete_marker = any(rules.check_marker_writes(tracer.calls, transaction, tables))
    if not errors or may_delete_marker:
        return
    # An error that a duplicate can reach may be meant for duplicates only, behind a test that is not understood.
    for_duplicates = _Paths(claim, tracer, transaction, is_new=False).statements()
    paths = _Paths(claim, tracer, transaction, is_new=True)
    yield from (error for error in errors if error.site not in for_duplicates and paths.keeps_marker(error.site))


def _root(call: Call) -> Scope:
    return next((site.scope for site in call.context if isinstance(site, Caller)), call.scope)


def _inner_context(call: Call, claim: Call) -> tuple[Site, ...]:
    return tuple(site for site in call.context if isinstance(site, Caller) or site not in claim.context)


class _Paths:
    """The paths that follow a claim whose result is `is_new`."""

    def __init__(self, claim: Call, tracer: Tracer, transaction: Transaction, *, is_new: bool) -> None:
        root = _root(claim)
        self._claim = claim
        self._calls = tracer.calls
        self._transaction = transaction
        self._flow = Flow(tracer, root, {claim.site.value: is_new})
        self._starts = [step for step in self._flow.calls if step.call is claim]
        self._ends = {step for step in self._flow.calls if step.call and self._may_end(step.call)}
        self._commits = {step for step in self._ends if step.call and self._is_commit(step.call)}
        if has_committing_dependency(root, tracer, transaction.sessions):
            self._commits.add(self._flow.end)

    def _may_end(self, call: Call) -> bool:
        if operation := self._transaction.operation(call.target):
            return database.ends_transaction(call, operation) or operation in ("begin().commit", "begin().rollback")
        if self._transaction.other_session(call.target) or database.joined_operation(call.target):
            return False
        # An unknown object, such as a unit of work, may wrap the session.
        return "commit" in call.method.removeprefix("after_commit") or "rollback" in call.method

    def _is_commit(self, call: Call) -> bool:
        is_own = self._transaction.operation(call.target) is not None
        is_service = database.has_replaced_scoped_session(call)
        return is_own and not is_service and call.is_commit

    def _is_write(self, call: Call) -> bool:
        operation = self._transaction.operation(call.target) or ""
        return database.is_write(call, operation) or database.changes_loaded_row(operation)

    def _until_end(self, *starts: Step) -> set[Step]:
        return reachable(starts, self._ends.__contains__)

    def _always_commits(self, start: Step, excluded: Collection[Step] = ()) -> bool:
        """Return whether every path commits. If one does not, a flag may select it whenever it is needed."""
        steps = reachable([start], lambda step: step in self._ends or step in excluded)
        last_steps = {step for step in steps if step in self._ends or not step.successors}
        return bool(last_steps) and last_steps <= self._commits

    def calls_before_commit(self) -> list[Call]:
        """Return the calls that lead to the commit, without those that can also run after the transaction."""
        steps = self._until_end(*self._starts)
        later = reachable(steps & self._ends, self._starts.__contains__)
        pending = (step for step in steps - later if step.call and self._until_end(step) & self._commits)
        identities = {id(step.call) for step in pending}
        return [call for call in self._calls if id(call) in identities and call is not self._claim]

    def statements(self) -> set[Site]:
        """Return the statements that can run after the claim."""
        steps = self._flow.reachable_with_errors(self._starts, lambda _: False)
        return {step.statement for step in steps if step.statement}

    def keeps_marker(self, statement: Site) -> bool:
        """Return whether a statement follows the claim, and every path through it commits the marker."""
        follow = self._flow.reachable_with_errors
        pending = follow(self._starts, self._ends.__contains__)
        # Rolling back a savepoint around the claim undoes the marker too.
        rollbacks = {step for step in pending if step.call and step.call.method == "rollback"}
        rollbacks |= (pending & self._ends) - self._commits
        if any(step.statement == statement for step in follow(rollbacks, self._starts.__contains__)):
            return False
        if steps := [step for step in pending if step.statement == statement]:
            return all(map(self._always_commits, steps)) and rollbacks.isdisjoint(self._until_end(*steps))
        return any(step.statement == statement for step in follow(pending & self._commits, self._starts.__contains__))

    def commits_untested_write(self) -> bool:
        """Return whether a write is committed that comes before the first use of the claim's variable."""
        result = self._claim.site.value
        steps = reachable(self._starts, lambda step: step in self._ends or step.reads is result or step.is_branch)
        if not any(step.reads is result for step in steps):
            return False
        return any(
            (self._is_write(step.call) or database.registers_callback(step.call)) and self._always_commits(step)
            for step in steps
            if step.call
        )

    def committing_catchers(self, call: Call) -> Iterator[Site]:
        """Yield the `except` clauses and `suppress` blocks that cut the work at `call` short, and then commit."""
        # In a loop over messages, the next message's commit includes what this one left.
        loop_ends = [end for loop, end in self._flow.loop_ends.items() if loop in self._claim.context]
        for site in recovery.enclosing(call):
            catchers = recovery.catchers(site)
            if isinstance(site, Manager) and not catchers and site in self._claim.context:
                return  # A context manager around the claim probably rolls back.
            for catcher, errors in catchers.items():
                start = self._flow.after_error[catcher]
                commits = self._always_commits(start) or self._always_commits(start, loop_ends)
                if commits and self._loses_work(call, catcher, errors):
                    yield catcher
            steps = self._until_end(*(self._flow.after_error[catcher] for catcher in catchers))
            if (steps & self._ends) - self._commits:
                return  # The error may be raised again after a rollback.

    def _loses_work(self, call: Call, catcher: Site, errors: set[str]) -> bool:
        if recovery.catches_database_errors(errors):
            is_opaque = not isinstance(call.target, Function | Class)
            takes_session = is_opaque and any(self._transaction.operation(given) == "" for given in call.inputs)
            operation = self._transaction.operation(call.target) or ""
            return takes_session or database.reaches_server(operation) or self._is_write(call)
        # A clause for a missing row, or one that writes something else, is an ordinary branch of the work.
        if any(name.endswith("NoResultFound") for name in errors):
            return False
        nodes = set(ast.walk(catcher.node)) if isinstance(catcher.node, ast.ExceptHandler) else set()
        writes = filter(self._is_write, self._calls)
        has_write = any(site.node in nodes for write in writes for site in (write.site, *write.context))
        has_assignment = any(isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store) for node in nodes)
        return self._is_write(call) and not (has_write or has_assignment)
