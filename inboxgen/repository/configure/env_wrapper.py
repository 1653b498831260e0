"""The code that adds the inbox to Alembic's `target_metadata`, for the inbox's history and database only."""

import ast
import json
from collections.abc import Mapping, Sequence

SECTION_NAME = "context.config.config_ini_section"

Condition = Mapping[str, Sequence[str]]
"""The values that each expression in env.py has when Alembic migrates the inbox's database."""


def wrapper_name(module: str) -> str:
    """Return the alias of `with_inbox` in env.py, which can import it from several inboxes."""
    return f"with_{module.rpartition('.')[2]}"


def wrapper_import(module: str) -> str:
    """Return the statement that imports `with_inbox` under its alias."""
    return f"from {module}.models import with_inbox as {wrapper_name(module)}"


def models_import(module: str) -> str:
    """Return the statement that declares the inbox's tables on `app.metadata`. Linters must not remove it."""
    # Without the alias, `import app.orders_inbox.models` would replace a variable named `app`.
    alias = f" as {module.rpartition('.')[2]}_models" if "." in module else ""
    return f"import {module}.models{alias}  # noqa: F401"


def wrapped(expression: str, module: str, condition: Condition) -> str:
    """Return the one-line `expression` with the inbox added."""
    lines = [expression.encode()]
    wrap_in_place(lines, ast.parse(expression, mode="eval").body, module, condition)
    return lines[0].decode()


def wrap_in_place(lines: list[bytes], value: ast.expr, module: str, condition: Condition) -> None:
    """Add the inbox to the expression `value` in its source `lines`, which are bytes because column offsets are."""
    # Another inbox may have left a conditional expression. Extend it, instead of repeating it in both branches.
    value = branch_for(value, condition)
    test = _as_code(condition)
    ending = f") if {test} else {ast.unparse(value)}" if condition else ")"
    if condition and isinstance(value, ast.IfExp) and ast.unparse(value.test) == ast.unparse(ast.parse(test)):
        value = value.body
        ending = ")"
    _insert(lines, value.end_lineno or 0, value.end_col_offset or 0, ending)
    _insert(lines, value.lineno, value.col_offset, f"{wrapper_name(module)}(")


def branch_for(value: ast.expr, condition: Condition) -> ast.expr:
    """Return `value` without the leading branches that `condition` excludes."""
    while isinstance(value, ast.IfExp) and excludes(value.test, condition):
        value = value.orelse
    return value


def excludes(test: ast.expr, condition: Condition) -> bool:
    """Return whether `test` is certainly false when `condition` holds."""
    tested = parse_condition(test)
    return any(set(tested[expression]).isdisjoint(condition[expression]) for expression in tested.keys() & condition)


def parse_condition(test: ast.expr) -> Condition:
    """Return the condition that `test` expresses, or an empty one if it does more than compare with strings."""
    condition: dict[str, list[str]] = {}
    for part in test.values if isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And) else [test]:
        match part:
            case ast.Compare(left, [ast.Eq()], items) | ast.Compare(left, [ast.In()], [ast.Tuple(items)]):
                expression = ast.unparse(left)
            case _:
                return {}
        values = [item.value for item in items if isinstance(item, ast.Constant) and isinstance(item.value, str)]
        if len(values) != len(items) or expression in condition:
            return {}
        condition[expression] = values
    return condition


def _as_code(condition: Condition) -> str:
    comparisons = []
    for expression, values in condition.items():
        literals = ", ".join(json.dumps(value, ensure_ascii=False) for value in values)
        comparisons.append(f"{expression} == {literals}" if len(values) == 1 else f"{expression} in ({literals})")
    return " and ".join(comparisons)


def _insert(lines: list[bytes], number: int, column: int, text: str) -> None:
    line = lines[number - 1]
    lines[number - 1] = line[:column] + text.encode() + line[column:]
