"""Fixes that carry the `inboxgen new` commands that they suggest."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from itertools import chain
from string import Formatter

from inboxgen.runtime.support.shell import join

Option = tuple[str, ...]
"""An option's name, followed by its value if it takes one."""

_EXCLUSIVE_MODES = ("--amend", "--squashed")


@dataclass(frozen=True, slots=True)
class Rerun:
    """An `inboxgen new` command to run instead of a rejected one, whose options it keeps except for `omitted`."""

    spec_path: str
    options: tuple[Option, ...] = ()
    omitted: tuple[str, ...] = ()

    def adding(self, *option: str) -> Rerun:
        """Return the command with one more option."""
        omitted = _EXCLUSIVE_MODES if option[0] in _EXCLUSIVE_MODES else self.omitted
        return Rerun(self.spec_path, (*self.options, option), omitted)

    def keeping(self, given: Iterable[Option]) -> Rerun:
        """Return the command with the options of the rejected run.

        Without them, it could fail for a new reason, or add a revision that the user meant to amend.
        """
        kept = (option for option in given if option[0] not in self.omitted and option not in self.options)
        options = (*self.options, *kept)
        if ("--amend",) not in options:  # `--replace` is an error without it.
            options = tuple(option for option in options if option[0] != "--replace")
        return replace(self, options=options)

    def __str__(self) -> str:
        return join(("inboxgen", "new", self.spec_path, *chain.from_iterable(self.options)))


class Fix(str):
    """The text of a fix, together with the prose and the commands that it consists of."""

    parts: tuple[str | Rerun, ...]

    def __new__(cls, *parts: str | Rerun) -> Fix:
        fix = super().__new__(cls, "".join(map(str, parts)))
        fix.parts = parts
        return fix


def format_fix(template: str, **values: str | Rerun) -> str:
    """Fill in the named fields of `template`. The result is a Fix if one of them is a command."""
    parts: list[str | Rerun] = []
    for prose, name, _, _ in Formatter().parse(template):
        parts += [prose, values[name]] if name else [prose]
    fix = Fix(*parts)
    return fix if any(isinstance(part, Rerun) for part in parts) else str(fix)


def change_commands(fix: str, change: Callable[[Rerun], Rerun]) -> str:
    """Apply `change` to each command that `fix` carries."""
    if not isinstance(fix, Fix):
        return fix
    return Fix(*(change(part) if isinstance(part, Rerun) else part for part in fix.parts))
