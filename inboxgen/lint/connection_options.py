"""Find options that `session.connection()` ignores, because the claim has already opened the connection."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator

from inboxgen.lint import database
from inboxgen.lint.database import Transaction
from inboxgen.lint.rules import Violation, at_call
from inboxgen.lint.values import Call, Literal, ancestry

# Ignoring one of these changes what is stored.
_OPTIONS = ("isolation_level", "schema_translate_map")


def check_calls(after_claim: Iterable[Call], transaction: Transaction) -> Iterator[Violation]:
    """Check the calls that run after the claim, in its transaction."""
    for call in after_claim:
        if options := ignored_options(call, transaction):
            names = " and ".join(f"`{option}`" for option in options)
            yield at_call("W122", call, f"ignores {names} after the claim")


def ignored_options(call: Call, transaction: Transaction) -> list[str]:
    """Return the options that a call after the claim sets without effect."""
    if call.method != "connection" or transaction.operation(call.target) != "":
        return []
    if database.has_replaced_scoped_session(call):
        return []  # A service's session is new, so it applies its options.
    given = list(ancestry(*call.inputs))
    keys = [value.constant for value in given if isinstance(value, Literal)]
    dict_calls = [value.steps[-1] for value in given if value.name == "dict()"]
    keys += [keyword.arg for node in dict_calls if isinstance(node, ast.Call) for keyword in node.keywords]
    return [option for option in _OPTIONS if option in keys]
