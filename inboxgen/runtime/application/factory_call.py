"""Parses a factory call in the syntax of `flask --app`."""

import ast


def literal_arguments(setting: str) -> tuple[list[object], dict[str, object]]:
    """Return the positional and keyword arguments of MODULE:NAME(ARGUMENTS), if any.

    Raises ValueError unless all of them are literals.
    """
    if "(" not in setting:
        return [], {}
    try:
        call = ast.parse(setting.partition(":")[2], mode="eval").body
        if not isinstance(call, ast.Call) or "(" in ast.unparse(call.func):
            raise ValueError(f"{setting} is not a single call")
        positional = [ast.literal_eval(value) for value in call.args]
        named = {kw.arg: ast.literal_eval(kw.value) for kw in call.keywords if kw.arg}
    except (SyntaxError, TypeError) as error:
        raise ValueError(f"{setting} has invalid arguments") from error
    if len(named) != len(call.keywords):
        raise ValueError(f"{setting} repeats or unpacks keyword arguments")
    return positional, named
