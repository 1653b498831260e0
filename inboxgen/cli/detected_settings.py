"""Fill in a starter spec with the settings that were detected in the repository."""

from __future__ import annotations

import re

import yaml

from inboxgen.repository.application import Application

_NO_SCOPED_SESSIONS = "scoped_sessions: false"
_NO_SCOPED_SESSIONS_COMMENT = (
    f"# `{_NO_SCOPED_SESSIONS}` omits the code for scoped sessions, as none was found. Remove it if you add one."
)


def detected_settings(application: Application, name: str) -> dict[str, str]:
    """Return the YAML value of each spec key that was detected for the inbox `name`."""
    settings = {}
    if application.dialects:
        settings["dialects"] = f"[{', '.join(application.dialects)}]"
    if application.is_async:
        settings["api"] = "async"
    if application.package:
        settings["package"] = f"{application.package}/{name}_inbox"
    if application.import_name:
        settings["import_name"] = f"{application.import_name}.{name}_inbox"
    if application.tests not in ("", "tests"):
        settings["tests"] = _yaml_string(application.tests)
    if len(application.alembic_folders) == 1:
        settings["migrations"] = _migrations(application.alembic_folders[0])
    app = application.app | ({"metadata": application.metadata} if application.metadata else {})
    entries = [f'{key}: "{value}"' for key, value in app.items()]
    if application.only_plain_sessions:
        entries.append(_NO_SCOPED_SESSIONS)
    if entries:
        settings["app"] = f"{{{', '.join(entries)}}}"
    return settings


def fill_in(starter: str, settings: dict[str, str], alembic_folders: tuple[str, ...]) -> str:
    """Replace each key's line in `starter`, even if it is commented out, and list the environments to choose from."""
    for key, value in settings.items():
        line = f"{key}: {value}"
        if _NO_SCOPED_SESSIONS in value:
            line = f"{_NO_SCOPED_SESSIONS_COMMENT}\n{line}"
        starter, replaced = re.subn(rf"(?m)^(# )?{key}:.*", line, starter)
        if not replaced:
            starter += f"\n{line}\n"
    if len(alembic_folders) > 1:
        starter += "\n# Uncomment the Alembic environment of the database that your handlers write to.\n"
        starter += "".join(f"# migrations: {_migrations(folder)}\n" for folder in alembic_folders)
    return starter


def _migrations(folder: str) -> str:
    return f"{{alembic: {_yaml_string(folder)}}}"


def _yaml_string(path: str) -> str:
    """Quote a path that YAML would read as a number or another type."""
    return yaml.safe_dump(path).splitlines()[0]
