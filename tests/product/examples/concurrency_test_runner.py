"""Run the generated concurrency test in a repository with handlers, sample messages and a migrated database."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from sqlalchemy import URL

from inboxgen.model import Inbox
from tests.support.alembic_projects import alembic
from tests.support.generated import python_path
from tests.support.library import runtime_folder
from tests.support.trees import inbox, tree
from tests.support.warm_start import warm

UNWRITTEN = re.compile(r"raise (NotImplementedError|NotApplied)\(.*\)")


def on_engines(*engines: str) -> pytest.MarkDecorator:
    """Limit a test's `engine_url` to these engines."""
    return pytest.mark.parametrize("engine_url", engines, indirect=True)


def repository(example: str, folder: Path, handler: str | None = "return None") -> Path:
    """Copy the example's tree to `folder`, with `handler` as every handler's body and empty sample messages.

    With None, the generated stubs are kept.
    """
    shutil.copytree(tree(example), folder, dirs_exist_ok=True)
    for consumer in inbox(example).consumers:
        if handler is not None and not inbox(example).caller_transaction:
            write_handler(folder / str(inbox(example).package) / "handlers" / f"{consumer.identifier}.py", handler)
    fixtures = [
        f"@pytest.fixture\ndef {consumer.identifier}_message():\n    return {{}}\n"
        for consumer in inbox(example).consumers
    ]
    (folder / "conftest.py").write_text("\n".join(["import pytest", *fixtures]))
    return folder


def write_handler(path: Path, statement: str) -> None:
    """Replace the handler stub's `raise` with `statement`."""
    text, count = UNWRITTEN.subn(lambda _: statement, path.read_text())
    assert count == 1, path
    path.write_text(text)


def migrate(folder: Path, url: URL, *commands: str) -> None:
    """Run `alembic upgrade head`, and then `commands`."""
    shown = url.render_as_string(hide_password=False)
    completed = alembic(folder, "upgrade head", *commands, env={"DATABASE_URL": shown})
    assert completed.status == 0, completed.stdout + completed.stderr


def run_concurrency_test(
    inbox: Inbox, folder: Path, url: URL | None = None, *options: str, only: str = ""
) -> subprocess.CompletedProcess[str]:
    """Run the generated test with pytest. With `url`, run only the cases for that database."""
    variable = inbox.test_variable
    environment = {key: value for key, value in os.environ.items() if not key.startswith("PYTEST_")}
    environment["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"  # users lack these plugins, which load slowly
    # PyMySQL loads the system's certificates for every connection, even though it does not verify the server.
    environment["SSL_CERT_FILE"] = os.devnull
    if inbox.installed_runtime:
        environment["PYTHONPATH"] = python_path(runtime_folder())
    if url is not None:
        environment[variable] = url.render_as_string(hide_password=False)
        only = f"{variable} and {only}" if only else variable
    program = Path(sys.executable).with_name("pytest")  # `python -m pytest` would put the folder on the path
    return subprocess.run(
        [program, "-q", "-rfEs", "-p", "no:cacheprovider", "-k", only, *options, f"tests/test_{inbox.module}.py"],
        cwd=folder,
        env=warm(environment),
        capture_output=True,
        text=True,
        check=False,
    )
