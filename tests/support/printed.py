"""Copy a command out of a message and run it, as a user would."""

import contextlib
import io
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from inboxgen.cli import run
from tests.conftest import missing
from tests.support.forks import call, command_lines

# The developer's own hooks, signing keys and identity must not affect a test.
_GIT_VARIABLES = {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}


def by_system(posix: str, windows: str) -> str:
    """Return the text that is expected on this system."""
    return windows if sys.platform == "win32" else posix


QUOTE = by_system("'", '"')
CHANGE_FOLDER = by_system("(cd", "pushd")


def step_before(revision: str) -> str:
    """Return the target that reverts `revision`, as it is printed. On Windows, a word with @ is quoted."""
    target = f"{revision}@{revision}-1"
    return by_system(target, f'"{target}"')


def printed_command(text: str, start: str, containing: str = "") -> str:
    """Return the first command in `text` that begins with `start` and has `containing` in it.

    A command ends at a backtick or at the end of its line. Otherwise a user could not see where the prose resumes.
    """
    if sys.platform == "win32":
        # Join the steps of a sequence for cmd.exe. A user carries on if the folder exists, so reset the status.
        text = re.sub(r"(`mkdir [^`]*)`, then `", r"\1 & cmd /c exit 0 & ", text).replace("`, then `", " && ")
    pattern = rf"(?:^ *|`|: |\d\. |\brun )({re.escape(start)}[^`\n]*)"
    commands = [command for command in re.findall(pattern, text, re.MULTILINE) if containing in command]
    assert commands, f"no command `{start} ... {containing}` in:\n{text}"
    return commands[0]


def run_printed(
    text: str, start: str, containing: str = "", *, cwd: Path | str = ".", env: Mapping[str, str] | None = None
) -> str:
    """Run the command that `printed_command` finds. It must succeed. Return its output."""
    return run_command(printed_command(text, start, containing), cwd=cwd, env=env)


def run_command(command: str, *, cwd: Path | str = ".", env: Mapping[str, str] | None = None) -> str:
    """Run a shell command with the extra variables `env`. It must succeed. Return its stdout and stderr.

    To save the time of their imports, inboxgen runs in this process, and Alembic in a forked one.
    """
    program, *arguments = shlex.split(command)
    is_simple = "&&" not in arguments
    if program == "inboxgen" and is_simple and not env:
        status, output = _run_inboxgen(arguments, cwd)
    elif program == "alembic" and is_simple:
        status, stdout, stderr = call(command_lines, str(Path(cwd).resolve()), env or {}, [shlex.join(arguments)])
        output = stdout + stderr
    else:
        status, output = _run_in_shell(command, cwd, env or {})
    assert status == 0, f"`{command}` exited with {status}:\n{output}"
    return output


def commit_all(folder: Path | str = ".") -> None:
    """Commit every file in `folder`, creating the Git repository if needed."""
    commit = "git -c user.name=test -c user.email=test@example.com commit --allow-empty --message=test"
    run_command(f"git init && git add --all && {commit}", cwd=folder)


def _run_inboxgen(arguments: list[str], cwd: Path | str) -> tuple[int, str]:
    output = io.StringIO()
    with contextlib.chdir(cwd), contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
        status = run(arguments)
    return status, output.getvalue()


def _run_in_shell(command: str, cwd: Path | str, env: Mapping[str, str]) -> tuple[int, str]:
    if command.startswith("git ") and not shutil.which("git"):
        missing("git is not installed")
    # In a Git hook, GIT_DIR and GIT_INDEX_FILE point at the developer's repository.
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    path = os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"]))
    variables = {**inherited, **_GIT_VARIABLES, "PATH": path, **env}
    done = subprocess.run(
        command, shell=True, cwd=cwd, env=variables, capture_output=True, text=True, timeout=300, check=False
    )
    return done.returncode, done.stdout + done.stderr
