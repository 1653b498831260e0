"""Parses a factory call in the syntax of `flask --app`."""

import ast


def literal_arguments(setting: str) -> tuple[list[object], dict[str, object]]:
    """Return the positional and keyword arguments of MODULE:NAME(ARGUMENTS), if any.

    Raises ValueError unless all of them are literals.
    """
    try:
        match ast.parse(setting.partition(":")[2], mode="eval").body:
            case ast.Name() | ast.Attribute():
                return [], {}
            case ast.Call(function, args, keywords):
                named = {k.arg: ast.literal_eval(k.value) for k in keywords if k.arg}
                is_one_call = "(" not in ast.unparse(function)
                if is_one_call and len(named) == len(keywords):
                    return [ast.literal_eval(value) for value in args], named
    except (SyntaxError, TypeError) as error:
        raise ValueError(f"invalid arguments in {setting}") from error
    raise ValueError(f"invalid arguments in {setting}")
