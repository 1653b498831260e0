"""Check that the user's env.py includes the inbox's metadata, without executing it.

Autogenerate emits `drop_table` for every table that is not in the target metadata, which would delete all markers.
"""

import ast
import json
import re
from collections.abc import Callable, Sequence

from inboxgen.diagnostics import Diagnostic, Location
from inboxgen.repository.configure.env_wrapper import (
    SECTION_NAME,
    Condition,
    models_import,
    wrapped,
    wrapper_import,
    wrapper_name,
)
from inboxgen.repository.configure.old_import import import_change, old_import
from inboxgen.repository.diagnostics import metadata_diagnostic, wrapper_diagnostic
from inboxgen.repository.project import project_folders, source_files
from inboxgen.repository.reading import read_text, search_text
from inboxgen.repository.revisions.env_script import ENV, mentions_package
from inboxgen.repository.revisions.flask_alembic import extension_module
from inboxgen.repository.syntax import parse_or_empty, passed_values
from inboxgen.repository.tree import Repository
from inboxgen.spec.paths import absolute, relative


def missing_metadata(
    repository: Repository,
    script_folder: str,
    module: str,
    *,
    separate_schema: bool = False,
    import_suffices: bool = False,
    needs_wrapper: bool = False,
    sections: Sequence[str] = (),
    database: str | None = None,
    old_names: Sequence[str] = (),
) -> Diagnostic | None:
    """Return a diagnostic if env.py does not mention the package `module`.

    `separate_schema` means that the inbox is in a separate schema, which Alembic inspects only with `include_schemas`.
    `mentions_package` explains `import_suffices` and `needs_wrapper`.
    The fix adds the inbox only for the INI `sections`, if there are any, and only for `database`, if there is one.
    If the package is imported by one of its `old_names`, the fix only changes that import.
    """
    path = f"{script_folder}/{ENV}"
    diagnostic = wrapper_diagnostic if needs_wrapper else metadata_diagnostic
    if repository.locate(script_folder).is_dir() and not repository.locate(path).exists():
        return _missing_without_script(
            repository,
            script_folder,
            module,
            database,
            diagnostic,
            separate_schema=separate_schema,
            import_suffices=import_suffices,
            old_names=old_names,
        )
    if not repository.locate(path).is_file():  # This run creates it.
        return None
    text = read_text(repository.locate(path))
    if mentions_package(text, module, import_suffices=import_suffices, needs_wrapper=needs_wrapper):
        return None
    if separate_schema and "include_schemas" not in text:
        return None
    if old := old_import(text, module, old_names):
        return diagnostic(Location(repository.shown(path)), "", import_change(old, module))
    if import_suffices:
        return diagnostic(Location(repository.shown(path)), "", f"add `{models_import(module)}`")
    statement = wrapper_import(module)
    script = parse_or_empty(text)
    condition = inbox_condition(script, sections, database)
    argument = _metadata_argument(script)
    serves_several_databases = database is None and isinstance(_target_metadata(script), ast.Dict)
    if argument is None or condition is None or serves_several_databases:
        value = wrapped("your_metadata", module, inbox_condition(script, sections, None) or {})
        fix = f"`{statement}`, then pass `{value}` to `context.configure` for {_describe(database)}"
        return diagnostic(Location(repository.shown(path)), "", fix)
    # The wrapper returns a list. Assigning that to the variable would break code that needs a real MetaData.
    value = wrapped(ast.unparse(argument), module, condition)
    fix = f"`{statement}`, then pass `target_metadata={value}` to each `context.configure`"
    source = text.split("\n")[argument.lineno - 1]
    return diagnostic(Location(repository.shown(path), argument.lineno, argument.col_offset + 1), source, fix)


def _missing_without_script(
    repository: Repository,
    script_folder: str,
    module: str,
    database: str | None,
    diagnostic: Callable[[Location, str, str], Diagnostic],
    *,
    separate_schema: bool,
    import_suffices: bool,
    old_names: Sequence[str],
) -> Diagnostic | None:
    """Search the application for the wrapper, because any of its modules may configure Alembic.

    The package's name is not enough here: the modules that consume messages mention it too.
    """
    root = absolute(repository.root)
    package_name = module.rpartition(".")[2]
    projects = {project_folders(folder, root)[-1] for folder in (root, absolute(root / script_folder))}
    paths = [path for project in projects for path in source_files(project) if path.parent.name != package_name]
    text = "\n".join(search_text(path) for path in paths)
    if re.search(rf"\b({wrapper_name(module)}|{package_name}\.models(\.| import )with_inbox)\b", text):
        return None
    if separate_schema and "include_schemas" not in text:
        return None
    extension = extension_module(root)
    location = Location(repository.shown(relative(root, extension) if extension else script_folder))
    if old := old_import(text, module, old_names):
        return diagnostic(location, "", import_change(old, module))
    if import_suffices:
        if re.search(rf"(?<!lazy )\bimport [\w.]*\b{package_name}\.models\b", text):
            return None
        return diagnostic(location, "", f"add `{models_import(module)}` where your code imports its models")
    if extension:
        step = f"pass `metadatas={wrapper_name(module)}(db.metadata)` to `Alembic()`"
        if database is not None:
            step = f"wrap the entry of `metadatas` for {_describe(database)} in `{wrapper_name(module)}(...)`"
    else:
        step = f"pass `{wrapper_name(module)}(your_metadata)` where your code sets Alembic's `target_metadata`"
        if database is not None:
            step += f" for {_describe(database)}"
    return diagnostic(location, "", f"`{wrapper_import(module)}`, then {step}")


def _describe(database: str | None) -> str:
    if database is None:
        return "the inbox's database"
    return f"the database {json.dumps(database, ensure_ascii=False)} only"


def inbox_condition(script: ast.Module, sections: Sequence[str], database: str | None) -> Condition | None:
    """Return the condition that selects `sections` and `database` in env.py, or None if it cannot be written."""
    condition: dict[str, Sequence[str]] = {SECTION_NAME: sections} if sections else {}
    if database is None:
        return condition
    variable = _engine_name_variable(script)
    return {**condition, variable: (database,)} if variable else None


def _engine_name_variable(script: ast.Module) -> str:
    """Return the variable that is passed as `engine_name`, if it is also set at each `context.configure`."""
    names = set(map(ast.unparse, passed_values(script, "run_migrations", "engine_name")))
    if len(names) != 1:
        return ""
    (name,) = names
    scopes = (node for node in ast.walk(script) if name in _bound_names(node))
    reached = {*passed_values(scope, "context.configure", "target_metadata") for scope in scopes}
    return name if reached and reached == set(passed_values(script, "context.configure", "target_metadata")) else ""


def _bound_names(node: ast.AST) -> set[str]:
    """Return the variables of a loop, or the parameters of a function."""
    if isinstance(node, ast.For):
        return {target.id for target in ast.walk(node.target) if isinstance(target, ast.Name)}
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
        return {parameter.arg for parameter in ast.walk(node.args) if isinstance(parameter, ast.arg)}
    return set()


def _metadata_argument(script: ast.Module) -> ast.expr | None:
    """Return the expression that is passed as `target_metadata`, if all calls pass the same one."""
    keywords = [node for node in ast.walk(script) if isinstance(node, ast.keyword)]
    in_any_call = [keyword.value for keyword in keywords if keyword.arg == "target_metadata"]
    values = passed_values(script, "context.configure", "target_metadata") or in_any_call
    return values[0] if len(set(map(ast.unparse, values))) == 1 else None


def _target_metadata(script: ast.Module) -> ast.expr | None:
    """Return the last value assigned to `target_metadata` at module level."""
    found = None
    for statement in script.body:
        match statement:
            case ast.Assign(targets=[ast.Name(id="target_metadata")], value=value) | ast.AnnAssign(
                target=ast.Name(id="target_metadata"), value=ast.expr() as value
            ):
                found = value
    return found
