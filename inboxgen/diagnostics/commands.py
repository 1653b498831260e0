"""Print file operations and sequences of commands for this system's shells."""

from pathlib import PureWindowsPath

from inboxgen.runtime.support import shell


def make_folder(path: str) -> str:
    """Return the command that creates a directory and its parents."""
    program = "mkdir" if shell.is_windows() else "mkdir -p"
    return f"{program} {_native_path(path)}"


def move_program() -> str:
    """Return the name of the command that moves a file."""
    return "move" if shell.is_windows() else "mv"


def move(source: str, target: str) -> str:
    """Return the command that moves a file."""
    return f"{move_program()} {_native_path(source)} {_native_path(target)}"


def in_folder(folder: str, command: str) -> tuple[str, ...]:
    """Return the commands that run `command` in `folder`, and leave the working directory as it was."""
    if folder == ".":
        return (command,)
    if shell.is_windows():
        return (f"pushd {_native_path(folder)}", command, "popd")
    return (f"(cd {shell.quote(folder)} && {command})",)


def as_lines(*commands: str) -> tuple[str, ...]:
    """Return the lines that run `commands` in order. Windows PowerShell has no `&&`, and cmd.exe has no `;`."""
    return commands if shell.is_windows() else (" && ".join(commands),)


def as_phrase(*commands: str) -> str:
    """Return `commands` as part of a sentence."""
    return ", then ".join(f"`{line}`" for line in as_lines(*commands))


def as_step(*commands: str) -> str:
    """Return `commands` as a whole instruction, in which a single line needs no backticks."""
    lines = as_lines(*commands)
    return lines[0] if len(lines) == 1 else as_phrase(*commands)


def _native_path(path: str) -> str:
    # The built-in commands of cmd.exe read a forward slash as the start of an option.
    return shell.quote(str(PureWindowsPath(path)) if shell.is_windows() else path)
