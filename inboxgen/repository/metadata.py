"""Check that the user's env.py includes the inbox's metadata, without executing it.

Autogenerate emits `drop_table` for every table that is not in the target metadata, which would delete all markers.
"""

from __future__ import annotations

import ast
import json
import re
from collections.abc import Sequence

from inboxgen.diagnostics import Diagnostic, Location
from inboxgen.repository.diagnostics import metadata_diagnostic
from inboxgen.repository.flask_alembic import extension_module
from inboxgen.repository.project import project_folders, source_files
from inboxgen.repository.syntax import parse_or_empty
from inboxgen.repository.tree import Repository, read_file
from inboxgen.spec.paths import absolute, relative

ENV = "env.py"


def missing_metadata(
    repository: Repository,
    script_folder: str,
    module: str,
    *,
    separate_schema: bool = False,
    sections: Sequence[str] = (),
) -> Diagnostic | None:
    """Return a diagnostic if env.py does not mention the package `module`. A mention in a comment counts.

    `separate_schema` means that the inbox is in a separate schema, which Alembic inspects only with `include_schemas`.
    See `wrapped_metadata` for `sections`.
    """
    path = f"{script_folder}/{ENV}"
    if repository.locate(script_folder).is_dir() and not repository.locate(path).exists():
        return _missing_without_script(repository, script_folder, module, separate_schema=separate_schema)
    text = read_file(repository.locate(path)).text
    package_name = module.rpartition(".")[2]  # Also matches `from app import orders_inbox`.
    if text is None or re.search(rf"\b{re.escape(package_name)}\b", text):
        return None
    if separate_schema and "include_schemas" not in text:
        return None
    statement = wrapper_import(module)
    current = _target_metadata(text)
    if current is None and (argument := _metadata_argument(text)):
        wrapped = wrapped_metadata(ast.unparse(argument), module, sections)
        fix = f"`{statement}`, then pass `target_metadata={wrapped}` to each `context.configure`"
        return metadata_diagnostic(Location(repository.shown(path)), "", fix)
    if current is None or isinstance(current, ast.Dict):  # The multidb template has a dict of metadata.
        wrapped = wrapped_metadata("your_metadata", module, sections)
        fix = f"`{statement}`, then pass `{wrapped}` to `context.configure` for the inbox's database"
        return metadata_diagnostic(Location(repository.shown(path)), "", fix)
    fix = f"`{statement}`, then `target_metadata = {wrapped_metadata(ast.unparse(current), module, sections)}`"
    source = text.split("\n")[current.lineno - 1]
    return metadata_diagnostic(Location(repository.shown(path), current.lineno, current.col_offset + 1), source, fix)


def _missing_without_script(
    repository: Repository, script_folder: str, module: str, *, separate_schema: bool
) -> Diagnostic | None:
    """Search the application for the wrapper, because any of its modules may configure Alembic.

    The package's name is not enough here: the modules that consume messages mention it too.
    """
    root = absolute(repository.root)
    package_name = module.rpartition(".")[2]
    projects = {project_folders(folder, root)[-1] for folder in (root, absolute(root / script_folder))}
    paths = [path for project in projects for path in source_files(project) if path.parent.name != package_name]
    text = "\n".join(read_file(path).text or "" for path in paths)
    if re.search(rf"\b({wrapper_name(module)}|{package_name}\.models(\.| import )with_inbox)\b", text):
        return None
    if separate_schema and "include_schemas" not in text:
        return None
    if extension := extension_module(root):
        path = relative(root, extension)
        step = f"pass `metadatas={wrapper_name(module)}(db.metadata)` to `Alembic()`"
    else:
        path = script_folder
        step = f"pass `{wrapper_name(module)}(your_metadata)` where your code sets Alembic's `target_metadata`"
    return metadata_diagnostic(Location(repository.shown(path)), "", f"`{wrapper_import(module)}`, then {step}")


def wrapped_metadata(expression: str, module: str, sections: Sequence[str]) -> str:
    """Return code that adds the inbox to the metadata `expression`, only for the INI `sections` if there are any."""
    return f"{wrapper_name(module)}({expression}){section_condition(expression, sections)}"


def section_condition(otherwise: str, sections: Sequence[str]) -> str:
    """Return the end of a conditional expression that yields `otherwise` outside `sections`, if there are any."""
    if not sections:
        return ""
    names = ", ".join(json.dumps(name, ensure_ascii=False) for name in sections)
    comparison = f"== {names}" if len(sections) == 1 else f"in ({names})"
    return f" if context.config.config_ini_section {comparison} else {otherwise}"


def wrapper_name(module: str) -> str:
    """Return the alias of `with_inbox` in env.py, which can import it from several inboxes."""
    return f"with_{module.rpartition('.')[2]}"


def wrapper_import(module: str) -> str:
    """Return the statement that imports `with_inbox` under its alias."""
    return f"from {module}.models import with_inbox as {wrapper_name(module)}"


def _metadata_argument(text: str) -> ast.expr | None:
    """Return the expression that is passed as `target_metadata`, if all calls pass the same one."""
    keywords = [node for node in ast.walk(parse_or_empty(text)) if isinstance(node, ast.keyword)]
    values = [keyword.value for keyword in keywords if keyword.arg == "target_metadata"]
    return values[0] if len(set(map(ast.unparse, values))) == 1 else None


def _target_metadata(text: str) -> ast.expr | None:
    """Return the last value assigned to `target_metadata` at module level."""
    found = None
    for statement in parse_or_empty(text).body:
        match statement:
            case ast.Assign(targets=[ast.Name(id="target_metadata")], value=value) | ast.AnnAssign(
                target=ast.Name(id="target_metadata"), value=ast.expr() as value
            ):
                found = value
    return found
