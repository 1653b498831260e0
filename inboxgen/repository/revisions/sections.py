"""Choose among the sections of an INI file that share one env.py."""

import re
from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace
from pathlib import Path, PurePosixPath

from inboxgen.diagnostics import RepositoryError
from inboxgen.repository.revisions.config import INI, TOML, AlembicConfig, ConfigReader, config_error
from inboxgen.spec.paths import absolute

# These sections inherit a script_location from [DEFAULT] too.
_NOT_AN_ENVIRONMENT = re.compile(r"post_write_hooks|(logger|handler|formatter)(s|_.+)")


def choose_section(root: Path, first: AlembicConfig, named: str, recorded: Collection[str]) -> AlembicConfig:
    """Return the settings of the section `named`, or else of the one whose history has the inbox's revisions.

    `first` is the first section that uses the env.py, and `recorded` has the paths of the files generated so far.
    Raises RepositoryError if `named` is not among the sections (R501), or if the spec must name one (R515).
    """
    sections = _sections_sharing_script(root, first)
    histories = {frozenset(config.version_folders) for config in sections.values()}
    if named and named not in sections:
        raise config_error(
            first.path,
            "R501",
            f"there is no section [{named}] whose script_location is {first.script_folder}",
            why=f"the sections are {', '.join(sections)}" if sections else "",
            fix="correct or remove `migrations: {section: ...}` in the spec",
        )
    if len(histories) < 2:
        return sections.get(named, first)
    if named:
        chosen = sections[named]
    elif recorded:
        # A squash leaves no generated revision. A tree that names no section then belongs to the first.
        chosen = next((config for config in sections.values() if _contains_any(config, recorded)), first)
    else:
        raise config_error(
            first.path,
            "R515",
            f"{len(sections)} sections share one Alembic environment: {', '.join(sections)}",
            why="they have different histories, and the inbox must be in the database that your handlers write to",
            fix=f"name one in the spec, for example `migrations: {{section: {first.section}}}`",
        )
    history = set(chosen.version_folders)
    own_sections = tuple(name for name, config in sections.items() if set(config.version_folders) == history)
    return replace(chosen, own_sections=own_sections)


def _sections_sharing_script(root: Path, config: AlembicConfig) -> dict[str, AlembicConfig]:
    if not config.section:
        return {}
    path = absolute(root / config.path)
    reader = ConfigReader(root, path.with_name(INI) if path.name == TOML else path, config.section)
    script_folder = reader.script_folder()
    found = {}
    for name, other in reader.sections().items():
        with suppress(RepositoryError):  # Another section may need values that the application passes in code.
            if other.script_folder() == script_folder and not _NOT_AN_ENVIRONMENT.fullmatch(name):
                found[name] = other.config()
    return found


def _contains_any(config: AlembicConfig, paths: Collection[str]) -> bool:
    return any(str(PurePosixPath(path).parent) in config.version_folders for path in paths)
