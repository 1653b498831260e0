"""The README's commands add inboxgen to an existing project."""

import re
import shutil
import tomllib

import pytest

from tests.generator.layouts.histories import application
from tests.support.alembic_projects import write
from tests.support.pages import snippets
from tests.support.printed import commit_all
from tests.support.repositories import count

(COMMANDS,) = (text for text in snippets("../README.md", "sh") if "inboxgen init" in text)
PYPROJECT = """\
[project]
name = "shop"
version = "1"
requires-python = ">=3.11"
dependencies = ["sqlalchemy>=2"]
"""


@pytest.mark.parametrize(("origin", "option"), [("path", "--configure"), ("git", "--init-alembic")])
def test_the_start_in_an_existing_project(checkout, shell, tmp_path, sqlite_url, origin, option):
    project = tmp_path / "shop"
    if option == "--configure":
        application(project, sqlite_url)
    write(project, {"pyproject.toml": PYPROJECT})
    source = str(checkout)
    if origin == "git":
        repository = shutil.copytree(checkout, tmp_path / "inboxgen")
        commit_all(repository)
        source = f"git+{repository.as_uri()}"
    assert option in COMMANDS
    commands = COMMANDS.replace("/path/to/inboxgen", source).replace("--configure", option)
    before_edit, after_edit = re.split(r"# Edit orders\.yaml.*", commands)

    def run(script):
        return shell(f". .venv/bin/activate\n{script}", project, DATABASE_URL=str(sqlite_url))

    shell("uv venv", project)
    run(before_edit)
    spec = project / "orders.yaml"
    spec.write_text(spec.read_text().replace("[orders_consumer]", "[credit]") + "key: {event_id: string(40)}\n")
    run(after_edit)

    run(".venv/bin/inboxgen check\nalembic upgrade head\nalembic check")
    assert count(sqlite_url, "inbox", "event_id IS NOT NULL") == 0
    assert (project / "orders_inbox/handlers/credit.py").exists()
    assert tomllib.loads((project / "pyproject.toml").read_text())["dependency-groups"] == {"dev": ["inboxgen"]}
