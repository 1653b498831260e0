"""Run `python -m <package>` in this process."""

import importlib
import json
from argparse import Namespace
from collections.abc import Callable
from types import ModuleType
from typing import Any, NamedTuple

import pytest
from sqlalchemy import URL

SECRET = "hunter2"


class CommandResult(NamedTuple):
    """The exit code and output of a command."""

    code: int
    out: str
    err: str

    @property
    def data(self) -> Any:
        """Parse the `--json` output."""
        return json.loads(self.out)


Call = Callable[..., CommandResult]


def command_line_of(package: ModuleType) -> Any:
    """Return the package's `CommandLine`."""
    return importlib.import_module(f"{package.__name__}.__main__").COMMAND_LINE


def command_engine(package: ModuleType, url: URL | str, concurrency: int | None = None) -> Any:
    """Create the engine that a command would use for `--url`, or with a `concurrency`, that `run` would."""
    command_line = command_line_of(package)
    command = command_line.commands["run" if concurrency else "stats"]
    setup = command.engine_setup(Namespace(subscriptions=[("credit", "credit")], concurrency=concurrency))
    text = url.render_as_string(hide_password=False) if isinstance(url, URL) else url
    return command_line.connector.engine_for(text, setup)


def caller(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Call:
    """Return a function that runs a package's command line on a database."""

    def call(package: ModuleType, url: URL | str | None, *arguments: str) -> CommandResult:
        inbox = url.render_as_string(hide_password=False) if isinstance(url, URL) else url
        monkeypatch.delenv("DATABASE_URL", raising=False)
        if inbox is not None:
            monkeypatch.setenv("DATABASE_URL", inbox)
        monkeypatch.setattr("sys.argv", ["orders", *arguments])
        main = importlib.import_module(f"{package.__name__}.__main__").main
        try:
            code = main()
        except SystemExit as end:
            code = end.code
        return CommandResult(code, *capsys.readouterr())

    return call


def one_line(result: CommandResult, code: int) -> str:
    """Assert that the command failed with one line and no password, and return that line."""
    assert (result.code, result.out, result.err.count("\n")) == (code, "", 1), result
    assert "Traceback" not in result.err and SECRET not in result.err
    return result.err
