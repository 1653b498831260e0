"""The list of programs, which their modules fill through `expect`."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

PG = ("postgresql",)
MYSQL = ("mysql",)
SQLITE = ("sqlite",)

PROGRAMS = {}


@dataclass(frozen=True)
class Program:
    function: Callable
    rows: list[str]
    scope: str | None  # The key in SCOPES, if the application has a scoped session.
    dialects: tuple[str, ...] = PG + MYSQL + SQLITE
    variants: str = ""  # A pattern for names such as "standalone.claim.sync".
    is_route: bool = False  # It gets no session, and calls `app.deliver` itself.


def expect(*rows, scopes=(None,), case=None, **options):
    """Register a program, once for each scope. `case` has a label and the function's argument `case`."""

    def register(function):
        for scope in scopes:
            labels = [label for label in (case and case[0], scope) if label]
            name = function.__name__ + (f"[{','.join(labels)}]" if labels else "")
            assert name not in PROGRAMS, f"two programs are named {name}"
            bound = partial(function, case=case[1]) if case else function
            PROGRAMS[name] = Program(bound, sorted(rows), scope, **options)
        return function

    return register
