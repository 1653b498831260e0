"""An inboxgen that is installed as an isolated tool prints commands that give a project its runtime."""

import re
import shutil
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from inboxgen.runtime.version import exact_version
from tests.product.packaging.tools import COMMIT, PYPROJECT, contents
from tests.support.pages import ROOT

SPEC = "inbox: orders\ndialects: [postgresql, sqlite]\nconsumers: [credit]\nruntime: library\n"
WORKSPACE = '[tool.uv.workspace]\nmembers = ["services/*"]\n'


@pytest.fixture
def git_url(shell, checkout):
    """Serve the checkout as a Git repository over HTTP."""
    shell(f"git init -q && {COMMIT} && git repack -adq && git update-server-info", checkout)
    (checkout / "inboxgen.git").symlink_to(".git")
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=checkout)) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"git+http://127.0.0.1:{server.server_port}/inboxgen.git"
        server.shutdown()


@pytest.fixture
def project(shell, tmp_path):
    folder = tmp_path / "shop"
    folder.mkdir()
    (folder / "orders.yaml").write_text(SPEC)
    (folder / "pyproject.toml").write_text(PYPROJECT)
    (folder / ".gitignore").write_text("__pycache__/\n")
    shell("git init -q", folder)
    return folder


def generate_with_tool(shell, source, project):
    """Install inboxgen from `source` next to the project, run `new`, and return its output."""
    shell(f"UV_TOOL_DIR='my tools' UV_TOOL_BIN_DIR=bin uv tool install '{source}'", project.parent)
    # An unrelated ignore file must not remove modules from the runtime's wheel.
    (project.parent / "my tools/inboxgen/.gitignore").write_text("brokers/\n")
    return shell("../bin/inboxgen new orders.yaml --init-alembic 2>&1", project)


def printed_after(label, output):
    (text,) = re.findall(rf"{label}: +(.+)", output)
    return text


def assert_runtime_is_installed(shell, project):
    # The package's own check of the version. A whole import would compile SQLAlchemy in each environment.
    shell(".venv/bin/python -P orders_inbox/_requires.py", project)
    installed = {path.name.partition("-")[0].lower() for path in project.glob(".venv/lib/*/site-packages/*.dist-info")}
    assert installed - {"greenlet", "typing_extensions"} == {"inboxgen_runtime", "sqlalchemy"}


def assert_commands_work(shell, output, project):
    """Run the command of each installer, then install from a colleague's clone."""
    for installer in ("pip", "uv"):
        shell("rm -rf vendor .venv && uv venv", project)
        shell(printed_after(f"with {installer}", output), project)
        assert_runtime_is_installed(shell, project)
    assert f'"inboxgen-runtime=={exact_version()}"' in (project / "pyproject.toml").read_text()
    (project / "requirements.txt").write_text(printed_after("requirements.txt", output))
    shell(f"{COMMIT} && git clone -q . ../clone", project)
    assert str(project.parent) not in shell("git show", project)

    clone = project.parent / "clone"
    shell("rm -rf shop 'my tools'", project.parent)
    for command in ("uv sync --locked", "uv pip install --python .venv -r requirements.txt"):
        shell(f"uv venv --clear && {command}", clone)
        assert_runtime_is_installed(shell, clone)
    shell(".venv/bin/python -c 'import orders_inbox'", clone)


def test_from_a_wheel(shell, checkout, project, tmp_path):
    assert_commands_work(shell, generate_with_tool(shell, checkout, project), project)

    (wheel,) = (tmp_path / "clone/vendor").iterdir()
    files = contents(wheel)
    assert files[f"inboxgen_runtime-{exact_version()}.dist-info/licenses/LICENSE"] == (ROOT / "LICENSE").read_bytes()
    source = checkout / "inboxgen/runtime"
    modules = {f"inboxgen_runtime/{path.relative_to(source).as_posix()}" for path in source.rglob("*.py")}
    assert {name for name in files if ".dist-info/" not in name} == {*modules, "inboxgen_runtime/py.typed"}


def test_from_a_git_url(shell, checkout, git_url, project):
    output = generate_with_tool(shell, git_url, project)
    commit = shell("git rev-parse HEAD", checkout).strip()
    assert f"{git_url}@{commit}#" in printed_after("requirements.txt", output)
    assert_commands_work(shell, output, project)


def test_installation_and_upgrade_in_a_uv_workspace(shell, checkout, tmp_path):
    root, tool = tmp_path / "company", tmp_path / "tool"
    shutil.copytree(checkout, tool)
    members = [root / "services" / name for name in ("billing", "shipping")]
    for member in members:
        member.mkdir(parents=True)
        (member / "pyproject.toml").write_text(PYPROJECT.replace("shop", member.name))
        (member / "orders.yaml").write_text(SPEC + "migrations: none\n")
    (root / "pyproject.toml").write_text(WORKSPACE)
    shell("git init -q", root)

    def follow_printed_step(member, arguments):
        output = shell(f"python -P -m inboxgen {arguments} 2>&1", member, PYTHONPATH=str(tool))
        shell(printed_after("with uv", output), member)
        shell(f"{root}/.venv/bin/python -P orders_inbox/_requires.py", member)

    for member in members:
        follow_printed_step(member, "new orders.yaml")
    (previous_wheel,) = root.glob("vendor/*")

    # Any change to the runtime gives it another version.
    with (tool / "inboxgen/runtime/claims/errors.py").open("a") as module:
        module.write("# The next release\n")
    for member in members:
        follow_printed_step(member, "regenerate")
    previous_wheel.unlink()

    assert [wheel.parent for wheel in root.glob("**/vendor/*.whl")] == [root / "vendor"]
    shell(f"{COMMIT} && git clone -q . ../clone && rm -rf ../tool ../company", root)
    for member in members:
        command = f"uv run --locked --exact --package {member.name} python -P orders_inbox/_requires.py"
        shell(command, tmp_path / "clone/services" / member.name)
