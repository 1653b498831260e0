"""Locate the Alembic environment, including those that the application configures in code."""

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from inboxgen.diagnostics import RepositoryError
from inboxgen.repository.project import project_folders, source_files
from inboxgen.repository.reading import UnreadableFileError, read_text, search_text, warn_of_skipped
from inboxgen.repository.revisions.config import INI, TEMPLATE, TOML, AlembicConfig, ConfigReader, config_error
from inboxgen.repository.revisions.env_script import ENV
from inboxgen.repository.revisions.flask_alembic import extension_module
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.spec.paths import absolute, folders_up_to_root, relative

_IMPORTS_ALEMBIC = re.compile(r"^\s*(?:lazy )?(?:from|import) alembic\b", re.MULTILINE)
_DEFINES_PARENT = re.compile(r"^down_revision\s*[:=].*", re.MULTILINE)


def find_config(root: Path, configured: str, section: str, *, search_project: bool = True) -> AlembicConfig | None:
    """Return the settings for the file or directory `configured`, or else of the environment nearest to `root`.

    `section` selects among the environments of one INI file. Without `search_project`, env.py is searched for only
    under `root`. Raises RepositoryError if the configuration is missing or invalid (R501 to R504), or if there are
    several environments (R515).
    """
    root = absolute(root)
    if configured:
        return _named_config(root, configured, section)
    readers = (ConfigReader(root, folder / INI) for folder in folders_up_to_root(root))
    nearest = next((reader for reader in readers if reader.has_section or reader.ini.has_section(section)), None)
    if nearest and (nearest.script_folder() or section in nearest.sections()):
        return _config_in_file(root, nearest, section)
    if folders := environment_folders(root, search_project=search_project):
        return _config_of_folder(root, _only_folder(root, folders))
    return _config_in_file(root, nearest, section) if nearest else None


def environment_folders(root: Path, *, search_project: bool = True) -> list[Path]:
    """Return the directories with an Alembic env.py under `root`, or else under its nearest parent that has any.

    Without any env.py, return the script directories of Flask-Alembic.
    """
    starts = project_folders(root) if search_project else [root]
    for start in starts:
        if found := [path.parent for path in source_files(start) if path.name == ENV and _is_alembic_script(path)]:
            return found
    for start in starts:
        if found := [path.parent for path in source_files(start, TEMPLATE)]:
            return found if extension_module(start) else []
    return []


def reject_unlisted_revisions(root: Path, script_folder: str) -> None:
    """Raise RepositoryError (R516) if a directory that is assumed to have no revisions contains one."""
    for path in sorted((root / script_folder).rglob("*.py")):
        if path.name != "__init__.py" and _DEFINES_PARENT.search(read_text(path)):
            raise config_error(
                relative(root, path),
                "R516",
                "this revision does not belong to an Alembic environment that inboxgen can read",
                why="the inbox's revision would become a second base, and upgrading to the head would fail",
                fix=f"set script_location and version_locations in an {INI} next to the spec",
            )


def unread_child(root: Path, environment: AlembicEnvironment, parent: str) -> str | None:
    """Return a revision that follows `parent` in a subdirectory of the versions, which only code could list."""
    if environment.has_version_locations:
        return None
    read = {revision.path for revision in environment.revisions.values()}
    versions = root / environment.version_folders[0]
    for path in source_files(versions):
        # `environment` also lacks a revision that this run replaces, but that one is not in a subdirectory.
        if path.parent != versions and (name := relative(root, path)) not in read:
            line = _DEFINES_PARENT.search(search_text(path))
            if line and parent in re.split("[\"']", line[0]):
                return name
    return None


def _is_alembic_script(path: Path) -> bool:
    """Distinguish Alembic's env.py from other modules of that name."""
    return path.with_name(TEMPLATE).is_file() or bool(_IMPORTS_ALEMBIC.search(search_text(path)))


def _uses_flask_alembic(script_folder: Path, root: Path) -> bool:
    is_script_folder = (script_folder / TEMPLATE).is_file() and not (script_folder / ENV).exists()
    return is_script_folder and any(map(extension_module, (script_folder, root)))


def _named_config(root: Path, configured: str, section: str) -> AlembicConfig:
    path = absolute(root / configured)
    if path.name == ENV:
        path = path.parent
    if (path / ENV).is_file() or (path.is_dir() and _uses_flask_alembic(path, root)):
        return _config_of_folder(root, path)
    if path.is_file():
        return _config_in_file(root, ConfigReader(root, path.with_name(INI) if path.name == TOML else path), section)
    problem = f"has no {ENV}" if (root / configured).is_dir() else "does not exist"
    fix = "correct `migrations: {alembic: ...}` in the spec"
    if folders := environment_folders(root):
        fix += f"; {ENV} was found in {', '.join(relative(root, folder) for folder in folders)}"
    raise config_error(configured, "R501", f"{configured} {problem}", fix=fix)


def _config_in_file(root: Path, reader: ConfigReader, section: str) -> AlembicConfig:
    """Use `section`, or else the default section, the only named one, or the env.py next to the file."""
    if section and (named := reader.sections().get(section)):
        return named.config()
    default = reader.script_folder()
    if default and default.is_dir():
        return reader.config()
    if not default and (sections := reader.sections_by_folder()):
        return sections[_only_folder(root, list(sections))].config()
    if (reader.folder / ENV).is_file():
        return reader.config_for(reader.folder)
    return reader.config()  # Raises the error that describes script_location.


def _config_of_folder(root: Path, script_folder: Path) -> AlembicConfig:
    """Find the file that configures `script_folder`, because it may list other version directories."""
    fallback = None
    for folder in dict.fromkeys((*folders_up_to_root(script_folder, root), *folders_up_to_root(root))):
        for ini in dict.fromkeys((folder / INI, *sorted(folder.glob("*.ini")))):
            try:
                reader = ConfigReader(root, ini)
                sections = reader.sections_by_folder()
            except UnreadableFileError as error:
                if ini.name == INI:
                    raise
                warn_of_skipped(error)
                continue
            except RepositoryError:
                if ini.name == INI:
                    raise
                continue  # Another tool's file need not be valid for Alembic.
            if script_folder in sections:
                return sections[script_folder].config()
            if reader.has_section and not sections:
                fallback = fallback or reader
    config = (fallback or ConfigReader(root, script_folder / INI)).config_for(script_folder)
    if _uses_flask_alembic(script_folder, root):
        return replace(config, path=config.script_folder, version_folders=(config.script_folder,))
    return config


def _only_folder(root: Path, folders: Sequence[Path]) -> Path:
    if len(folders) == 1:
        return folders[0]
    paths = [relative(root, folder) for folder in folders]
    raise config_error(
        f"{paths[0]}/{ENV}" if (folders[0] / ENV).is_file() else paths[0],
        "R515",
        f"there are {len(paths)} Alembic environments: {', '.join(paths)}",
        why="the inbox must be in the database that your handlers write to",
        fix=f"name one in the spec, for example `migrations: {{alembic: {paths[0]}}}`",
    )
