"""Describe how to install or remove the runtime, for specs with `runtime: library`.

No command names the distribution without its source, because inboxgen does not own that name on any index.
"""

import json
from importlib.metadata import distributions
from pathlib import Path, PurePosixPath
from urllib.parse import urlsplit

from inboxgen.diagnostics.commands import as_lines
from inboxgen.model import Inbox
from inboxgen.names import REQUIRES_MODULE, RUNTIME_DISTRIBUTION, RUNTIME_PACKAGE
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.project import dependencies, project_folders, read_section
from inboxgen.repository.workspaces import Workspace, workspace_of
from inboxgen.runtime.support.shell import quote
from inboxgen.runtime.version import exact_version
from inboxgen.spec.paths import relative
from inboxgen.targets.package.core import RUNTIME

WHEEL_FOLDER = "vendor"

# Where the running inboxgen is installed. Metadata elsewhere on the path could describe another commit.
SITE_PACKAGES = RUNTIME.parents[1]


def runtime_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """List what to install or remove, if the package needs another runtime than before."""
    # A package that moves has two such steps.
    changes = [step for step in plan.changes if step.path.endswith(f"/{REQUIRES_MODULE}")]
    if not changes:
        return []
    if not inbox.installed_runtime:
        return [
            f"unless another inbox uses it, remove {RUNTIME_DISTRIBUTION} from your dependencies, "
            f"and any wheel of it from {WHEEL_FOLDER}/"
        ]
    version = exact_version()
    previous_checks = [step.old for step in changes if step.old]
    if any(version in check for check in previous_checks):
        return []
    repository = plan.repository
    project = project_folders(repository.locate(str(inbox.package)), repository.root)[-1]
    heading = f"install the runtime {version}, which Alembic and the tests need too. {_where_to_run(project, plan)}"
    steps = ["\n     ".join((heading, *install_instructions(project)))]
    if previous_checks:
        steps.append(
            "then delete any wheel and requirement of the previous runtime, "
            "and run `inboxgen regenerate` if other inboxes use it"
        )
    return steps


def install_instructions(project: Path = Path()) -> list[str]:
    """Return the lines that say how to add the running inboxgen's runtime to a project, from its directory."""
    project = project.resolve()
    workspace = workspace_of(project) or Workspace(root=project, members=(project,))
    others = [item for item in workspace.members if item != project and RUNTIME_DISTRIBUTION in dependencies(item)]
    if git_url := _git_url():
        requirement = f"{RUNTIME_DISTRIBUTION} @ {git_url}"
        return [
            f"with pip: pip install {quote(requirement)}",
            *_labelled("with uv:  ", *_uv_add(requirement, project, others)),
            f"With pip, also add this line to requirements.txt: {requirement}",
        ]
    # Installing the folder itself would record its path, which exists only on this machine.
    source = quote(RUNTIME.as_posix())
    wheel = f"{RUNTIME_PACKAGE}-{exact_version()}-py3-none-any.whl"
    path = f"{WHEEL_FOLDER}/{wheel}"
    shared_folder = _path_from(project, workspace.root / WHEEL_FOLDER)
    shared_wheel = f"./{path}" if workspace.root == project else f"{shared_folder}/{wheel}"
    outdated = [member for member in others if _wheel_of(member) != workspace.root / path]
    return [
        *_labelled("with pip: ", f"pip wheel --no-deps --wheel-dir {WHEEL_FOLDER} {source}", f"pip install ./{path}"),
        *_labelled(
            "with uv:  ",
            f"uv build --wheel --no-create-gitignore --out-dir {shared_folder} {source}",
            *_uv_add(shared_wheel, project, outdated),
        ),
        # pip-compile makes a plain path absolute, but keeps a `file:` URL relative.
        f"Commit the wheel. With pip, also add this line to requirements.txt: file:{path}",
    ]


def _uv_add(source: str, project: Path, others: list[Path]) -> list[str]:
    """Return the commands that give `project`, and other members of its workspace, the runtime from `source`."""
    # uv records the source in a table that other installers ignore. The pin keeps those from installing a
    # stranger's package, because PyPI accepts no version with a `+`.
    requirements = f"{quote(source)} {RUNTIME_DISTRIBUTION}=={exact_version()}"
    # The workspace cannot be locked until all of them agree.
    updates = [f"uv add --frozen --project {quote(_path_from(project, other))} {requirements}" for other in others]
    return [*updates, f"uv add {requirements}"]


def _wheel_of(project: Path) -> Path | None:
    source = read_section(project / "pyproject.toml", f"tool.uv.sources.{RUNTIME_DISTRIBUTION}") or {}
    return (project / str(source["path"])).resolve() if "path" in source else None


def _path_from(project: Path, target: Path) -> str:
    return target.relative_to(project, walk_up=True).as_posix()


def _labelled(label: str, *commands: str) -> list[str]:
    first, *others = as_lines(*commands)
    return [label + first, *(" " * len(label) + line for line in others)]


def _where_to_run(project: Path, plan: Plan) -> str:
    repository = plan.repository
    shown = repository.shown(relative(repository.root, project))
    return "Run one of these:" if shown == "." else f"In {quote(shown)}, run one of these:"


def _git_url() -> str | None:
    """Return the runtime's URL at the running commit, if inboxgen was installed from a remote Git repository.

    Installers record the origin: https://packaging.python.org/en/latest/specifications/direct-url/
    """
    installed = next(iter(distributions(name="inboxgen", path=[str(SITE_PACKAGES)])), None)
    if installed is None:
        return None
    origin = json.loads(installed.read_text("direct_url.json") or "{}")
    if origin.get("vcs_info", {}).get("vcs") != "git":
        return None
    url = urlsplit(origin["url"])
    if url.scheme == "file":
        return None
    # The result is committed, so it must have no credentials. SSH needs its user name, which is not a secret.
    user = f"{url.username}@" if url.scheme == "ssh" and url.username else ""
    host = url.netloc.rpartition("@")[2]
    commit = origin["vcs_info"]["commit_id"]
    folder = PurePosixPath(origin.get("subdirectory", ""), "inboxgen/runtime")
    return f"git+{url.scheme}://{user}{host}{url.path}@{commit}#subdirectory={folder}"
