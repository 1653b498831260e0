"""Describe how to install or remove the runtime, for specs with `runtime: library`.

No command names the distribution without its source, because inboxgen does not own that name on any index.
"""

import json
from importlib.metadata import distributions
from pathlib import PurePosixPath
from urllib.parse import urlsplit

from inboxgen.diagnostics.commands import as_lines
from inboxgen.model import Inbox
from inboxgen.names import REQUIRES_MODULE, RUNTIME_DISTRIBUTION, RUNTIME_PACKAGE
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.project import project_folders
from inboxgen.runtime.shell import quote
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
    heading = f"install the runtime {version}, which Alembic and the tests need too. {_where_to_run(inbox, plan)}"
    steps = ["\n     ".join((heading, *install_instructions()))]
    if previous_checks:
        steps.append(
            "then delete any wheel and requirement of the previous runtime, "
            "and run `inboxgen regenerate` if other inboxes use it"
        )
    return steps


def install_instructions() -> list[str]:
    """Return the lines that say how to add the running inboxgen's runtime to the project in the working directory."""
    version = exact_version()
    # uv records the source in a table that other installers ignore. The pin keeps those from installing a
    # stranger's package, because PyPI accepts no version with a `+`.
    pin = f"{RUNTIME_DISTRIBUTION}=={version}"
    if git_url := _git_url():
        requirement = f"{RUNTIME_DISTRIBUTION} @ {git_url}"
        return [
            f"with pip: pip install {quote(requirement)}",
            f"with uv:  uv add {quote(requirement)} {pin}",
            f"With pip, also add this line to requirements.txt: {requirement}",
        ]
    # Installing the folder itself would record its path, which exists only on this machine.
    source = quote(RUNTIME.as_posix())
    path = f"{WHEEL_FOLDER}/{RUNTIME_PACKAGE}-{version}-py3-none-any.whl"
    wheel = f"./{path}"
    return [
        *_labelled("with pip: ", f"pip wheel --no-deps --wheel-dir {WHEEL_FOLDER} {source}", f"pip install {wheel}"),
        *_labelled(
            "with uv:  ",
            f"uv build --wheel --no-create-gitignore --out-dir {WHEEL_FOLDER} {source}",
            f"uv add {wheel} {pin}",
        ),
        # pip-compile makes a plain path absolute, but keeps a `file:` URL relative.
        f"Commit the wheel. With pip, also add this line to requirements.txt: file:{path}",
    ]


def _labelled(label: str, *commands: str) -> list[str]:
    first, *others = as_lines(*commands)
    return [label + first, *(" " * len(label) + line for line in others)]


def _where_to_run(inbox: Inbox, plan: Plan) -> str:
    repository = plan.repository
    project = project_folders(repository.locate(str(inbox.package)), repository.root)[-1]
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
