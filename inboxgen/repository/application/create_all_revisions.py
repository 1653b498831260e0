"""Find the user's revisions whose `create_all()` would create the tables that `app.metadata` declares."""

import ast
from collections.abc import Collection, Iterable, Iterator
from pathlib import Path

from inboxgen.diagnostics import RepositoryError
from inboxgen.model import Migrations
from inboxgen.repository.reading import UnreadableFileError, search_text
from inboxgen.repository.revisions.environment import find_environment
from inboxgen.repository.syntax import parse_or_empty
from inboxgen.spec.paths import display_path, relative

_METADATA_CONSTRUCTORS = ("MetaData", "declarative_base")


def create_all_calls(revisions: Iterable[Path], table_names: Collection[str] = ()) -> tuple[str, ...]:
    """Return `PATH:LINE` for each such call in the files. `table_names` are the inbox's, if they are known."""
    texts = ((path, search_text(path)) for path in revisions)
    return tuple(
        f"{display_path(path)}:{line}"
        for path, text in texts
        if "create_all" in text
        for line in sorted(set(_calling_lines(parse_or_empty(text), table_names)))
    )


def revision_files(root: Path, environments: Iterable[Path]) -> Iterator[Path]:
    """Yield the revisions of the Alembic environments in these directories, before a spec has chosen one."""
    for folder in environments:
        try:
            environment = find_environment(root, Migrations(ini=relative(root, folder)))
        except (RepositoryError, UnreadableFileError):
            # `new` reports this if it is the inbox's environment. Until then, assume the usual layout.
            environment = None
        if environment:
            yield from (root / revision.path for revision in environment.revisions.values())
        else:
            yield from sorted(folder.glob("*/**/*.py"))


def _calling_lines(revision: ast.Module, table_names: Collection[str]) -> Iterator[int]:
    nodes = [*ast.walk(statement) for statement in revision.body if not _is_downgrade(statement)]
    own_metadata = set(_own_metadata_names(nodes))
    restricted = set(_restricted_functions(nodes)) if _selects_other_tables(nodes, table_names) else set()
    for node in nodes:
        # Async code does not call the method, but passes it to run_sync().
        if isinstance(node, ast.Attribute) and node.attr == "create_all" and node not in restricted:
            owner, _, _ = ast.unparse(node).partition(".")
            if owner not in own_metadata:
                yield node.lineno


def _is_downgrade(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.FunctionDef) and statement.name.startswith("downgrade")


def _own_metadata_names(nodes: Iterable[ast.AST]) -> Iterator[str]:
    """Yield the variables for which the revision creates a new metadata, which cannot have the inbox's tables."""
    for node in nodes:
        match node:
            case ast.Assign(targets=[ast.Name(id=variable)], value=ast.Call(func=function) as call):
                is_new = not any(keyword.arg == "metadata" for keyword in call.keywords)
                if is_new and ast.unparse(function).rpartition(".")[2] in _METADATA_CONSTRUCTORS:
                    yield variable


def _restricted_functions(nodes: Iterable[ast.AST]) -> Iterator[ast.expr]:
    """Yield the functions that get a `tables` argument, directly or through `run_sync()`."""
    for node in nodes:
        if isinstance(node, ast.Call) and (len(node.args) > 1 or any(item.arg == "tables" for item in node.keywords)):
            yield from (node.func, *node.args[:1])


def _selects_other_tables(nodes: Collection[ast.AST], table_names: Collection[str]) -> bool:
    """Return whether a `tables` argument omits the inbox. Code that starts from all tables must name the inbox's."""
    attributes = (ast.unparse(node) for node in nodes if isinstance(node, ast.Attribute))
    if not any(name.endswith((".sorted_tables", ".tables.values", ".tables.items")) for name in attributes):
        return True
    constants = {node.value for node in nodes if isinstance(node, ast.Constant)}
    return bool(table_names) and constants.issuperset(table_names)
