"""Subprocesses for replicas, seeding and Alembic, forked from a server that has done the slow imports."""

import multiprocessing
import os
import shlex
import sys
import traceback
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from importlib.machinery import ModuleSpec
from importlib.util import module_from_spec
from multiprocessing.connection import Connection
from pathlib import Path
from tempfile import TemporaryFile
from typing import IO, Any, TextIO

TIMEOUT_SECONDS = 400
READS = ("SELECT", "SHOW", "PRAGMA")
if sys.platform == "win32":  # which cannot fork, so each child repeats the imports
    CONTEXT = multiprocessing.get_context("spawn")
else:
    CONTEXT = multiprocessing.get_context("forkserver")
    CONTEXT.set_forkserver_preload(["tests.support.preload"])


class Child:
    """A process that runs `function` with its end of a pipe, and then `arguments`."""

    def __init__(self, function: Callable[..., Any], *arguments: Any) -> None:
        self.pipe, theirs = CONTEXT.Pipe()
        self._process = CONTEXT.Process(target=function, args=(theirs, *arguments), daemon=True)
        self._process.start()
        theirs.close()

    def receive(self, timeout: float = TIMEOUT_SECONDS) -> Any:
        """Return the child's next message. Raise TimeoutError after `timeout` seconds, or EOFError if it exited."""
        if not self.pipe.poll(timeout):
            raise TimeoutError
        return self.pipe.recv()

    def end(self) -> int | None:
        """Kill the child if it is running, and return its exit code."""
        self._process.kill()
        self._process.join()
        self.pipe.close()
        return self._process.exitcode


def call(function: Callable[..., Any], *arguments: Any) -> Any:
    """Call `function` in a subprocess. If it fails, raise RuntimeError with its traceback."""
    child = Child(_answer, function, *arguments)
    try:
        done, answer = child.receive()
    finally:
        child.end()
    if not done:
        raise RuntimeError(answer)
    return answer


def _answer(pipe: Connection, function: Callable[..., Any], *arguments: Any) -> None:
    try:
        pipe.send((True, function(*arguments)))
    except Exception:
        pipe.send((False, traceback.format_exc()))


def alembic(folder: Path, url: str, *commands: str, dies_after: int | None = None) -> tuple[int, str]:
    """Run Alembic command lines in `folder` until one fails, and return the exit code and output.

    With `dies_after`, the process is killed (exit code -9) after that many statements that change something other than
    Alembic's version table.
    """
    child = start_alembic(folder, url, *commands, dies_after=dies_after)
    try:
        found: tuple[int, str] = child.receive()
        return found
    except EOFError:
        return -9, ""
    finally:
        child.end()


def start_alembic(folder: Path, url: str, *commands: str, dies_after: int | None = None) -> Child:
    """Start Alembic in a child that sends its exit code and output when it finishes."""
    return Child(_alembic, str(folder), url, commands, dies_after)


def _alembic(pipe: Connection, folder: str, url: str, commands: tuple[str, ...], dies_after: int | None) -> None:
    if dies_after is not None:
        _die_after(dies_after)
    _skip_package_imports(Path(folder, "orders_inbox"))
    status, output, errors = command_lines(folder, {"DATABASE_URL": url}, commands)
    pipe.send((status, output + errors))


def _skip_package_imports(package: Path) -> None:
    """Let env.py import a package's models without its `__init__.py`, which takes most of a command's time.

    `command_lines` alone imports the whole package, as a user's Alembic does.
    """
    if package.is_dir():
        spec = ModuleSpec(package.name, None, is_package=True)
        spec.submodule_search_locations = [str(package)]
        sys.modules[package.name] = module_from_spec(spec)


class SteppedAlembic:
    """An Alembic command that pauses before each statement. `status` and `output` are set when it has finished."""

    def __init__(self, folder: Path, url: str, command: str) -> None:
        self._arguments = str(folder), url, command
        self.status: int | None = None
        self.output = ""

    def __iter__(self) -> Iterator[str]:
        """Run the command, and yield each statement before it is executed."""
        child = Child(_stepped_alembic, *self._arguments)
        try:
            while isinstance(message := child.receive(), str):
                yield message
                child.pipe.send("continue")
            self.status, self.output = message
        finally:
            child.end()


def _stepped_alembic(pipe: Connection, folder: str, url: str, command: str) -> None:
    from sqlalchemy import Engine, event

    @event.listens_for(Engine, "before_cursor_execute")
    def pause(_connection: object, _cursor: object, statement: str, *_: object) -> None:
        pipe.send(statement.strip())
        pipe.recv()

    _alembic(pipe, folder, url, (command,), None)


@cache
def alembic_command_line() -> Any:
    """Return Alembic's argument parser, which the fork server builds for all its children."""
    from alembic.config import CommandLine

    return CommandLine()


def command_lines(folder: str, environment: Mapping[str, str], commands: Sequence[str]) -> tuple[int, str, str]:
    """Run Alembic command lines until one fails, and return the exit code, stdout and stderr.

    Call this only in a dedicated process.
    """
    command_line = alembic_command_line()  # before the project's own alembic/ can shadow the library
    os.chdir(folder)
    # An earlier test may have imported the example's package, which would hide a namespace package of that name.
    inherited = [path for path in sys.path if not Path(path, "orders_inbox").is_dir()]
    sys.path[:] = [folder, str(Path(folder, "src")), *inherited]
    os.environ.pop("DATABASE_URL", None)
    os.environ.update(environment)
    # Alembic keeps the stdout that was current when it was imported.
    with TemporaryFile() as output, TemporaryFile() as errors:
        os.dup2(output.fileno(), 1)
        os.dup2(errors.fileno(), 2)
        status = 0
        try:
            for command in commands:
                command_line.main(shlex.split(command))
        except SystemExit as end:
            status = end.code % 256 if isinstance(end.code, int) else 1
        except Exception:
            traceback.print_exc()
            status = 1
        return status, _written(sys.stdout, output), _written(sys.stderr, errors)


def _written(stream: TextIO, file: IO[bytes]) -> str:
    stream.flush()
    file.seek(0)
    return file.read().decode(stream.encoding).replace(os.linesep, "\n")


def _die_after(statements: int) -> None:
    from sqlalchemy import Engine, event

    left = [statements]

    @event.listens_for(Engine, "after_cursor_execute")
    def die(_connection: object, _cursor: object, statement: str, *_: object) -> None:
        left[0] -= not statement.lstrip().startswith(READS) and "alembic_version" not in statement
        if not left[0]:
            os._exit(9)
