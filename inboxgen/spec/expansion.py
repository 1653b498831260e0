"""Limits the size of the messages after each name of a message is expanded into its fields.

A few lines can describe millions of fields, because a message can contain another one several times.
"""

import sys
from typing import NamedTuple

from inboxgen.spec import shape
from inboxgen.spec.report import Loc, Report

MAX_FIELDS = 100_000
MAX_LEVELS = 24 if sys.platform == "win32" else 50  # On Windows, pydantic cannot serialize as many levels.
MAX_UNION_MEMBERS = 500
"""Each member nests a union's syntax tree one level deeper, and Python's recursion limit is 1,000."""


class _Size(NamedTuple):
    fields: int
    levels: int


def check_expansion(spec: shape.Spec, report: Report) -> None:
    """Raise SpecError at the first limit that the messages exceed, because the other rules could take minutes."""
    sizes = _Sizes(spec, report)
    uses: list[tuple[Loc, str]] = [(("messages", name), name) for name in spec.messages]
    if spec.outbox:
        _check_union(report, ("outbox", "publishes"), len(spec.outbox.publishes))
    if isinstance(spec.consumers, dict):
        for consumer, options in spec.consumers.items():
            _check_union(report, ("consumers", consumer, "handles"), len(options.message_names))
            names = (*options.listed_names, *options.routes.values(), options.result, options.tombstone_message)
            uses += [(("consumers", consumer), name) for name in names if isinstance(name, str)]
    total = 0
    for loc, name in uses:
        total += sizes.measure(name).fields
        if total > MAX_FIELDS:
            report.key(
                loc,
                "E399",
                f"with `{loc[-1]}`, the spec exceeds the limit of {MAX_FIELDS:,} message fields",
                "a message's fields count again for each field, consumer and type that uses the message",
                "declare only the fields that handlers read, use the type json for nested data, or split the spec",
            )
            report.stop()


def _check_union(report: Report, loc: Loc, members: int) -> None:
    if members > MAX_UNION_MEMBERS:
        what = f"`{loc[-1]}` exceeds the limit of {MAX_UNION_MEMBERS} different messages"
        report.key(loc, "E399", what, fix="use fewer messages, or split the spec")
        report.stop()


class _Sizes:
    """Measures each message once."""

    def __init__(self, spec: shape.Spec, report: Report) -> None:
        self._messages = spec.messages
        self._report = report
        self._known: dict[str, _Size] = {}

    def measure(self, name: str, enclosing: tuple[str, ...] = ()) -> _Size:
        """Return the size of a message. Unknown and recursive names, which other rules report, have none."""
        declared = self._messages.get(name)
        if not isinstance(declared, dict) or name in enclosing:
            return _Size(0, 0)
        known = self._known.get(name)
        if len(enclosing) + (known.levels if known else 1) > MAX_LEVELS:
            what = f"message `{enclosing[0]}` exceeds the limit of {MAX_LEVELS} levels of nested messages"
            self._report.key(("messages", enclosing[0]), "E399", what, fix="use the type json for the deeper levels")
            self._report.stop()
        if known is None:
            types = map(_element_type, declared.values())
            nested = [self.measure(type_, (*enclosing, name)) for type_ in types if type_[0].isupper()]
            fields = len(declared) + sum(size.fields for size in nested)
            levels = 1 + max((size.levels for size in nested), default=0)
            self._known[name] = _Size(fields, levels)
        return self._known[name]


def _element_type(form: shape.FieldForm | list[str]) -> str:
    if isinstance(form, shape.MessageField):
        return _element_type(form.type)
    return _element_type(form[0]) if isinstance(form, list) else form.rstrip("?")
