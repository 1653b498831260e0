"""Find out what code does with a batch's items: all that it was given, and the new ones that the claim returns."""

import ast
from collections.abc import Iterable, Iterator
from functools import cached_property

from inboxgen.lint.paths import Claim, root_scope
from inboxgen.lint.results import parents_in
from inboxgen.lint.values import Site, Value, ancestry

_SUMMARIES = ("len", "bool")


class BatchItems:
    """The items of one `claim_*_batch` call."""

    def __init__(self, claim: Claim) -> None:
        self._call = claim.call
        self._new = claim.call.site.value
        self._scopes = [root_scope(claim.call), *claim.tracer.callees.values()]
        self._counts = [call.site.value for call in claim.tracer.calls if call.target.name in _SUMMARIES]
        self._parents = parents_in(claim.call.scope)

    @property
    def is_never_claimed(self) -> bool:
        """Whether the call's result is discarded or tested, instead of being entered or passed on."""
        result: ast.AST = self._call.node
        if isinstance(self._parents[result], ast.Await):
            result = self._parents[result]
        match self._parents[result]:
            case ast.Assign(targets=[ast.Name(id=name)]):
                return all(map(self._is_summarized, self._reads(name)))
        return self._is_summarized(result)

    @property
    def is_new_ignored(self) -> bool:
        """Whether a block does anything, although nothing reads its `as` variable."""
        item = self._parents[self._call.node]
        if not isinstance(item, ast.withitem) or self._reads_of_new != []:
            return False
        block = self._parents[item]
        assert isinstance(block, ast.With | ast.AsyncWith)
        return any(ast.unparse(statement) not in ("pass", "...") for statement in block.body)

    @property
    def is_new_only_summarized(self) -> bool:
        """Whether the new items are only tested or counted, although the batch can have duplicates among them."""
        reads = self._reads_of_new
        if not reads or not all(map(self._is_summarized, reads)):
            return False
        return not (self._has_one_pair or self._may_reject_duplicates(reads))

    def come_from_whole_batch(self, values: Iterable[Value]) -> bool:
        """Return whether any value is computed from the batch's unfiltered items, and not only from their number."""
        return not self._whole_batch.isdisjoint(ancestry(*values, stop_at=[self._new, *self._counts]))

    def is_loop_over_new(self, site: Site) -> bool:
        """Return whether a loop follows the claim, and depends on its result, as in `range(0, len(new), 100)`."""
        if site in self._call.context or not isinstance(site.node, ast.For | ast.AsyncFor | ast.While):
            return False
        header = site.node.test if isinstance(site.node, ast.While) else site.node.iter
        return self._new in ancestry(*map(site.scope.value_of, ast.walk(header)))

    @cached_property
    def _argument(self) -> ast.expr | None:
        named = [keyword.value for keyword in self._call.node.keywords if keyword.arg == "batch"]
        return next(iter([*self._call.node.args[1:], *named]), None)

    @property
    def _has_one_pair(self) -> bool:
        match self._argument:
            case ast.List(elts=[pair]) | ast.Tuple(elts=[pair]):
                return not isinstance(pair, ast.Starred)
        return False

    @cached_property
    def _whole_batch(self) -> set[Value]:
        """The pairs, and the collections that a loop or `zip` builds them from."""
        if self._argument is None:
            return set()
        pairs = self._call.scope.value_of(self._argument)
        collections = set(self._iterated_values()) - {pairs}
        parts = {pairs, *ancestry(pairs, stop_at=collections)}
        return {pairs} | {given for part in parts for given in part.inputs if given in collections}

    def _iterated_values(self) -> Iterator[Value]:
        """Yield what the traced code iterates over. A loop around the claim gives batches, and not their items."""
        for scope in self._scopes:
            for node in ast.walk(scope.function or scope.source.tree):
                match node:
                    case ast.For() | ast.AsyncFor() if Site(node, scope) not in self._call.context:
                        yield scope.value_of(node.iter)
                    case ast.comprehension():
                        yield scope.value_of(node.iter)
                    case ast.Call(func=ast.Name(id="zip")):
                        yield from map(scope.value_of, node.args)

    @cached_property
    def _reads_of_new(self) -> list[ast.AST] | None:
        """The reads of the block's `as` variable, or None if the new items go elsewhere."""
        match self._parents[self._call.node]:
            case ast.withitem(optional_vars=None):
                return []
            case ast.withitem(optional_vars=ast.Name(id=name)):
                return self._reads(name)
        return None

    def _reads(self, name: str) -> list[ast.AST]:
        """Return the reads of a variable. A `global` or `nonlocal` statement stands for those in other functions."""
        return [
            node
            for node in self._parents
            if (isinstance(node, ast.Name) and node.id == name and isinstance(node.ctx, ast.Load))
            or (isinstance(node, ast.Global | ast.Nonlocal) and name in node.names)
        ]

    def _is_summarized(self, node: ast.AST) -> bool:
        """Return whether an expression's value is only tested, counted or discarded."""
        match parent := self._parents[node]:
            case ast.If() | ast.While() | ast.IfExp() | ast.Assert():
                return node is parent.test
            case ast.Expr() | ast.UnaryOp(op=ast.Not()) | ast.Compare(comparators=[ast.List(elts=[]) | ast.Constant()]):
                return isinstance(node, ast.expr)
            case ast.BoolOp():
                return self._is_summarized(parent)
            case ast.Call(func=ast.Name(id=name)):
                return name in _SUMMARIES
        return False

    def _may_reject_duplicates(self, reads: list[ast.AST]) -> bool:
        """Return whether the number of new items can decide on a `raise` or a rollback, which undoes the writes."""
        counts = {self._parents[read] for read in reads if _is_len(self._parents[read])}
        assignments = (node for node in self._parents if isinstance(node, ast.Assign))
        names = {
            target.id
            for assignment in assignments
            for target in assignment.targets
            if isinstance(target, ast.Name) and not counts.isdisjoint(ast.walk(assignment.value))
        }
        deciding = counts.union(*map(self._reads, names))
        tests = (node.test for node in self._parents if isinstance(node, ast.If | ast.Assert) and _may_undo(node))
        return any(not deciding.isdisjoint(ast.walk(test)) for test in tests)


def _is_len(node: ast.AST) -> bool:
    return isinstance(node, ast.Call) and ast.unparse(node.func) == "len"


def _may_undo(statement: ast.stmt) -> bool:
    return any(
        isinstance(node, ast.Raise | ast.Assert) or (isinstance(node, ast.Attribute) and node.attr == "rollback")
        for node in ast.walk(statement)
    )
