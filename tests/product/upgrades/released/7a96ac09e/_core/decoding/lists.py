"""Follows `producer.each` through a body, and notices what it leaves unread."""

from collections.abc import Sequence
from typing import NamedTuple, cast

from .errors import TooLarge, Undecodable
from .values import Value


class Each(NamedTuple):
    """Where a body has its list of messages."""

    path: tuple[str, ...]  # `producer.each` in the spec, without the step `body`
    max_items: int  # `limits.items`
    is_optional: bool = False  # `producer.each_optional`


class Search:
    """The items of one body, in order. Raises TooLarge if there are too many.

    Each item's chain of parents leads back to the body.
    """

    def __init__(self, body: Value, each: Each) -> None:
        self.items: list[Value] = []
        self.branch_error: Undecodable | None = None  # The first branch without a list.
        self._skipped = 0
        self._each = each
        self._visit(body, each.path, is_skipped=False)

    @property
    def index_error(self) -> Undecodable | None:
        """The error for the items that `*` would find in place of an index, if any."""
        if not self._skipped:
            return None
        total = self._skipped + len(self.items)
        return Undecodable(
            f"an index in `producer.each` skips {self._skipped} of {total} items. "
            "Replace the index with `*`"
        )

    def _visit(self, value: Value, steps: Sequence[str], is_skipped: bool) -> None:
        if value.is_absent and self._each.is_optional:
            return
        try:
            if value.is_absent or not steps:
                self._collect(value, is_skipped)
                return
            for branch in _follow(value, steps[0]):
                self._visit(branch, steps[1:], is_skipped)
            for branch in _passed_over(value, steps[0]):
                self._visit(branch, steps[1:], is_skipped=True)
        except TooLarge:
            raise
        except Undecodable as error:
            if not is_skipped:
                self.branch_error = self.branch_error or error

    def _collect(self, value: Value, is_skipped: bool) -> None:
        if value.is_absent or not is_list(value):
            raise value.invalid("list")
        count = len(cast("Sequence[object]", value.opened()))
        if is_skipped:
            self._skipped += count
        elif len(self.items) + count > self._each.max_items:
            path = ".".join(("body", *self._each.path))
            raise TooLarge(f"{path} has more than {self._each.max_items} items")
        else:
            self.items += value.elements()


def is_list(value: Value) -> bool:
    """Return whether the value is a list, or a string that holds one."""
    return isinstance(value.opened(), (list, tuple))


def ancestors(value: Value) -> list[Value]:
    """Return the values that contain `value`, starting with the body."""
    return [*ancestors(value.parent), value.parent] if value.parent else []


def _follow(value: Value, step: str) -> list[Value]:
    if step != "*":
        return [value.at(step)]
    if is_list(value):
        return value.elements()
    fields = value.fields()
    if "*" in fields:
        return [value.at("*")]
    # An item that was stored while this step was an index has it as its only field.
    if len(fields) == 1 and str(name := next(iter(fields))).isdecimal():
        return [value.at(str(name))]
    raise value.invalid("list")


def _passed_over(value: Value, step: str) -> list[Value]:
    """Return the elements that an index does not select."""
    if not (step.isdecimal() and is_list(value)):
        return []
    return [element for element in value.elements() if int(element.name) != int(step)]
