"""Find the uv workspace of a project: https://docs.astral.sh/uv/concepts/projects/workspaces/"""

from dataclasses import dataclass
from glob import glob
from pathlib import Path

from inboxgen.repository.project import list_setting, read_section


@dataclass(frozen=True)
class Workspace:
    """Projects that share a lock file, and so one version and source of each dependency. The paths are absolute."""

    root: Path
    members: tuple[Path, ...]


def workspace_of(project: Path) -> Workspace | None:
    """Return the workspace that has `project`, an absolute path, as its root or as a member."""
    for root in (project, *project.parents):
        settings = read_section(root / "pyproject.toml", "tool.uv.workspace")
        if settings is not None:
            included = _matching_projects(root, list_setting(settings, "members"))
            excluded = _matching_projects(root, list_setting(settings, "exclude"))
            members = {root} | (included - excluded)
            return Workspace(root, tuple(sorted(members))) if project in members else None
    return None


def _matching_projects(root: Path, patterns: list[str]) -> set[Path]:
    projects: set[Path] = set()
    for pattern in patterns:
        # `Path.glob` would reject an absolute pattern.
        files = glob(f"{pattern}/pyproject.toml", root_dir=root, recursive=True)  # noqa: PTH207
        projects.update((root / file).parent.resolve() for file in files)
    return projects
