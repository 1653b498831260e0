"""Find an `include_name` hook in env.py that accepts only the tables of the application's metadata.

Alembic applies that hook to the database's tables but not to the models, so the inbox seems not to exist yet.
"""

import ast
from collections.abc import Collection, Iterator

_TABLE_LISTS = ("tables", "sorted_tables")


def hook_that_hides_inbox(script: ast.Module, inbox_names: Collection[str], table: str) -> int | None:
    """Return the line at which such a hook reads the tables. `inbox_names` are what env.py imports from the package."""
    code = _hook_code(script)
    expressions = {ast.unparse(node) for node in code if isinstance(node, ast.expr)}
    knows_inbox = repr(table) in expressions or not expressions.isdisjoint(inbox_names)
    if knows_inbox or expressions.isdisjoint(_metadata_expressions(script)):
        return None
    lines = [node.lineno for node in code if isinstance(node, ast.Attribute) and node.attr in _TABLE_LISTS]
    return min(lines, default=None)


def _hook_code(script: ast.Module) -> list[ast.AST]:
    """Return the nodes of the hook, and of the functions and variables of env.py that it uses."""
    code: list[ast.AST] = []
    followed = set()
    pending: list[ast.AST] = list(_option_values(script, "include_name"))
    while pending:
        for node in ast.walk(pending.pop()):
            code.append(node)
            if isinstance(node, ast.Name) and node.id not in followed:
                followed.add(node.id)
                pending += _definitions(script, node.id)
    return code


def _metadata_expressions(script: ast.Module) -> set[str]:
    """Return the ways to refer to Alembic's metadata, such as `target_metadata` and `Base.metadata`."""
    expressions = set()
    pending: list[ast.AST] = list(_option_values(script, "target_metadata"))
    while pending:
        value = pending.pop()
        if ast.unparse(value) in expressions or isinstance(value, ast.Constant):
            continue
        expressions.add(ast.unparse(value))
        match value:
            case ast.Name(id=variable):
                pending += _definitions(script, variable)
            case ast.Call(func=ast.Attribute(value=by_database, attr="get")) | ast.Subscript(value=by_database):
                pending.append(by_database)
            case ast.Call(args=parts) | ast.List(elts=parts) | ast.Tuple(elts=parts) | ast.Dict(values=parts):
                pending += parts
            case ast.IfExp():
                pending += (value.body, value.orelse)
    return expressions


def _option_values(script: ast.Module, option: str) -> Iterator[ast.expr]:
    """Yield the values of an option of `context.configure`, which env.py may collect in a dictionary."""
    for node in ast.walk(script):
        match node:
            case ast.keyword() if node.arg == option:
                yield node.value
            case ast.Assign(targets=[ast.Subscript(slice=ast.Constant(value=name))]) if name == option:
                yield node.value
            case ast.Dict():
                for key, value in zip(node.keys, node.values, strict=True):
                    if isinstance(key, ast.Constant) and key.value == option:
                        yield value


def _definitions(scope: ast.AST, name: str) -> Iterator[ast.AST]:
    """Yield the functions with this name and the values that are assigned to it, at any depth."""
    for node in ast.iter_child_nodes(scope):
        match node:
            case ast.FunctionDef() if node.name == name:
                yield node
            case ast.Assign(targets=[ast.Name(id=target)]) | ast.AnnAssign(target=ast.Name(id=target)):
                if target == name and node.value:
                    yield node.value
            case ast.stmt():
                yield from _definitions(node, name)
