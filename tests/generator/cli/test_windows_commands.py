"""The commands that are printed for cmd.exe and PowerShell. These tests run on every system."""

import pytest

from inboxgen.cli.steps import runtime as runtime_steps
from inboxgen.diagnostics.fixes import change_commands
from inboxgen.repository.diagnostics import rejection
from inboxgen.repository.revisions.command import command_for_file
from inboxgen.runtime.operations.probe.checks import Check
from inboxgen.runtime.operations.probe.texts import TENANT
from inboxgen.runtime.support import shell


@pytest.fixture(autouse=True)
def windows(monkeypatch):
    monkeypatch.setattr(shell, "is_windows", lambda: True)


@pytest.mark.parametrize(
    ("word", "quoted"),
    [
        ("C:/shop/orders.yaml", "C:/shop/orders.yaml"),
        ("--init-alembic", "--init-alembic"),
        ("", '""'),
        ("Bob's shop", '"Bob\'s shop"'),
        ("source,id", '"source,id"'),
        ("@head", '"@head"'),
        ("-a.b", '"-a.b"'),
        ("^orders$", '"^orders$"'),
        ("my shop\\specs\\", '"my shop\\specs\\\\"'),
        ('{"limit": 5}', '"{""limit"": 5}"'),
        ("$(date)`", '"`$(date)``"'),
    ],
)
def test_quoting(word, quoted):
    assert shell.quote(word) == quoted


def test_a_suggested_command_quotes_the_options_that_it_keeps():
    fix = rejection("R416", "my orders.lock", "my orders.yaml").fix
    given = [("--accept", "my db/1.py"), ("--amend",)]
    kept = change_commands(fix, lambda command: command.keeping(given))
    assert kept == 'inboxgen new "my orders.yaml" --accept "my db/1.py"'


def test_a_handler_is_moved_with_built_in_commands():
    fix = rejection("R409", "new/handlers/a.py", "orders.yaml", "old/a.py").fix
    assert fix == r'`mkdir "new\handlers"`, then `move "old\a.py" "new\handlers\a.py"`'


def test_alembic_runs_in_another_folder_without_a_subshell():
    line = command_for_file("alembic.ini", folder="my shop").line("upgrade", "head")
    assert line == '`pushd "my shop"`, then `alembic upgrade head`, then `popd`'


def test_each_installation_command_has_its_own_line(monkeypatch):
    monkeypatch.setattr(runtime_steps, "_git_url", lambda: None)
    *lines, _note = runtime_steps.install_instructions()
    programs = [line[len("with pip: ") :].split()[:2] for line in lines]
    assert programs == [["pip", "wheel"], ["pip", "install"], ["uv", "build"], ["uv", "add"]]


def test_a_check_quotes_its_tenant_when_it_runs():
    check = Check("old-markers", "", f"python -m shop purge --schema '{TENANT}'")
    assert check.for_tenant("a b").fix == 'python -m shop purge --schema "a b"'
