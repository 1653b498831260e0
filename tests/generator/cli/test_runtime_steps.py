"""When the steps for `runtime: library` are printed, and which source they name. product/packaging runs them."""

import json
import re

import pytest

from inboxgen.cli.steps import runtime as runtime_steps
from tests.support.printed import QUOTE, by_system

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nmigrations: none\n"
COPY = SPEC + "runtime: copy\n"
LIBRARY = SPEC + "runtime: library\n"
GIT = {"vcs_info": {"vcs": "git", "commit_id": "abc123", "requested_revision": "main"}}


@pytest.fixture
def steps_for(inboxgen, tmp_path, monkeypatch):
    """Return a function that generates a spec in a project below the working directory, and returns the steps."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "service").mkdir()

    def generate(spec, *options):
        (tmp_path / "service/orders.yaml").write_text(spec)
        answer = inboxgen("new", "service/orders.yaml", *options)
        assert answer.code == 0, answer.err
        return answer.err

    return generate


@pytest.fixture
def page_for(inboxgen, tmp_path, monkeypatch):
    """Return a function that gives `explain library` for an inboxgen with the given direct_url.json."""
    monkeypatch.setattr(runtime_steps, "SITE_PACKAGES", tmp_path)
    metadata = tmp_path / "inboxgen-1.dist-info"
    metadata.mkdir()

    def explain(origin):
        if origin:
            (metadata / "direct_url.json").write_text(json.dumps(origin))
        return inboxgen("explain", "library").out

    return explain


def test_each_switch_has_its_step(steps_for):
    assert "runtime" not in steps_for(COPY)
    steps = steps_for(LIBRARY)
    assert "In service, run one of these:\n     with pip: " in steps
    assert "previous runtime" not in steps
    assert "runtime" not in steps_for(LIBRARY.replace("[credit]", "[credit, email]"))
    assert "remove inboxgen-runtime from your dependencies" in steps_for(COPY)


def test_only_another_version_repeats_the_command(steps_for, tmp_path):
    steps_for(LIBRARY)
    check = tmp_path / "service/orders_inbox/_requires.py"
    check.write_text(check.read_text() + "EDITED = True\n")
    assert steps_for(LIBRARY, "--force") == ""

    check.write_text(check.read_text().replace(runtime_steps.exact_version(), "0.1.0+h0123456789"))
    steps = steps_for(LIBRARY, "--force")
    assert f"1. install the runtime {runtime_steps.exact_version()}" in steps
    assert "2. then delete any wheel and requirement of the previous runtime" in steps


@pytest.mark.parametrize(
    ("url", "printed"),
    [
        ("https://token@example.com:8443/tools.git", "https://example.com:8443/tools.git"),
        ("https://user:secret@example.com/tools", "https://example.com/tools"),
        ("ssh://git:secret@example.com/tools.git", "ssh://git@example.com/tools.git"),
    ],
)
def test_git_url_has_the_commit_and_no_credentials(page_for, url, printed):
    page = page_for({"url": url, "subdirectory": "python", **GIT})
    assert f"uv add {QUOTE}inboxgen-runtime @ git+{printed}@abc123#subdirectory=python/inboxgen/runtime{QUOTE} " in page


@pytest.mark.parametrize(
    "origin",
    [None, {"url": "file:///src/inboxgen", **GIT}, {"url": "https://example.com/inboxgen.whl", "archive_info": {}}],
    ids=["index", "local Git", "archive"],
)
def test_other_origins_build_a_wheel(page_for, origin):
    page = page_for(origin)
    assert by_system("&& ", "  ") + "uv add ./vendor/inboxgen_runtime-" in page
    assert "requirements.txt: file:vendor/inboxgen_runtime-" in page


def test_adding_the_runtime_names_its_newer_sqlalchemy(steps_for):
    caller = COPY + "transaction: caller\n"
    steps_for(caller.replace("copy", "none"))
    assert "make sure that SQLAlchemy is 2.0.40 or later" in steps_for(caller)
    assert "SQLAlchemy" not in steps_for(caller.replace("[credit]", "[credit, email]"))


@pytest.fixture
def page_in_workspace(page_for, tmp_path, monkeypatch):
    """Return a function that gives that page in one folder of a workspace. `plain` does not depend on the runtime."""
    for name in (".", "apps/first", "apps/second", "apps/excluded", "apps/plain", "unlisted"):
        (tmp_path / name).mkdir(parents=True, exist_ok=True)
        required = "sqlalchemy" if name == "apps/plain" else "inboxgen-runtime==0.1"
        (tmp_path / name / "pyproject.toml").write_text(f'[project]\ndependencies = ["{required}"]\n')
    with (tmp_path / "pyproject.toml").open("a") as root:
        root.write('[tool.uv.workspace]\nmembers = ["apps/*"]\nexclude = ["apps/excluded"]\n')

    def explain(folder, origin=None):
        monkeypatch.chdir(tmp_path / folder)
        return page_for(origin)

    return explain


@pytest.mark.parametrize(
    ("folder", "wheel_folder", "others"),
    [
        (".", "vendor", ["apps/first", "apps/second"]),
        ("apps/first", "../../vendor", ["../..", "../second"]),
        ("apps/excluded", "vendor", []),
        ("unlisted", "vendor", []),
    ],
)
def test_the_members_of_a_uv_workspace_share_a_wheel(page_in_workspace, folder, wheel_folder, others):
    page = page_in_workspace(folder)
    assert f"--out-dir {wheel_folder} " in page
    assert re.findall(r"uv add --frozen --project (\S+)", page) == others


def test_the_members_of_a_uv_workspace_share_a_commit(page_in_workspace):
    page = page_in_workspace("apps/first", {"url": "https://example.com/tools", **GIT})
    assert f"uv add --frozen --project ../second {QUOTE}inboxgen-runtime @ git+https://example.com/tools@abc123" in page
