"""Find the values of the spec's `app` key among the application's module-level assignments."""

import ast
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

from inboxgen.repository.application.flask import FlaskProject
from inboxgen.repository.syntax import parse_or_empty

# In order of preference: each one wraps the next.
_SYNC_FACTORIES = ("scoped_session", "sessionmaker", "create_engine")
_ASYNC_FACTORIES = ("async_scoped_session", "async_sessionmaker", "create_async_engine")
_CANDIDATE = re.compile("|".join((*_SYNC_FACTORIES, *_ASYNC_FACTORIES, "SQLAlchemy")))


class DetectedApp(NamedTuple):
    """The settings, or else the objects between which the user must choose."""

    settings: dict[str, str]
    candidates: tuple[str, ...] = ()


def detect_app(sources: Mapping[Path, str], names: Mapping[Path, str], *, is_async: bool) -> DetectedApp:
    """Return the settings, or none if there are several candidates: a wrong guess could name another database.

    `names` has each module's import name, or its path if that is unknown. An object there is only a candidate.
    """
    found: dict[str, list[str]] = defaultdict(list)
    for path, text in sources.items():
        if _CANDIDATE.search(text) and path.stem.isidentifier():
            for variable, function in assigned_calls(text):
                found[function].append(f"{names[path]}:{variable}")
    if found["SQLAlchemy"] and not is_async:
        modules = {names[path]: text for path, text in sources.items() if path.stem.isidentifier()}
        detected = _flask_settings(found["SQLAlchemy"], modules)
    else:
        detected = _choose(found, sources, is_async=is_async)
    unnamed = tuple(value for value in detected.settings.values() if ".py:" in value)
    return DetectedApp({}, unnamed) if unnamed else detected


def _choose(found: Mapping[str, list[str]], sources: Mapping[Path, str], *, is_async: bool) -> DetectedApp:
    factories = _ASYNC_FACTORIES if is_async else _SYNC_FACTORIES
    factory = next((name for name in factories if found[name]), "")
    if len(found[factory]) != 1:
        return DetectedApp({}, tuple(sorted(found[factory])))
    settings = {"sessions": found[factory][0]}
    if factory.endswith("engine") and any("from sqlmodel" in text for text in sources.values()):
        settings["session_class"] = "sqlmodel.ext.asyncio.session:AsyncSession" if is_async else "sqlmodel:Session"
    return DetectedApp(settings)


def assigned_calls(text: str) -> Iterator[tuple[str, str]]:
    """Yield the variable and function names of each `variable = function(...)`."""
    for statement in parse_or_empty(text).body:
        match statement:
            case ast.Assign(targets=[ast.Name(id=variable)], value=ast.Call() as call) | ast.AnnAssign(
                target=ast.Name(id=variable), value=ast.Call() as call
            ):
                function = ast.unparse(call.func).rpartition(".")[2]
                has_bind = call.args or any(keyword.arg == "bind" for keyword in call.keywords)
                # An unbound factory is configured by startup code that a worker would not run.
                if has_bind or not function.endswith("sessionmaker"):
                    yield variable, function


def _flask_settings(extensions: list[str], modules: Mapping[str, str]) -> DetectedApp:
    if len(extensions) > 1:
        return DetectedApp({}, tuple(sorted(extensions)))
    project = FlaskProject(modules, extensions[0])
    applications = project.applications()
    # Modules for background jobs often create an application of their own.
    entry_points = [name for name in applications if "." not in name] or applications
    if len(entry_points) != 1:
        return DetectedApp({}, tuple(sorted(entry_points or project.candidates())))
    return DetectedApp({"sessions": f"{extensions[0]}.session", "flask": entry_points[0]})
