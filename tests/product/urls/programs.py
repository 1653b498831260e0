"""Run a command line in a forked process that can reach only one host."""

import os
import runpy
import shlex
import socket
import sys
import traceback
from pathlib import Path
from tempfile import TemporaryFile

from sqlalchemy import Engine, event

from tests.support import forks

LOOPBACK = "127.0.0.1"
BLOCKED = "the test blocked another host"
ENVIRONMENT = {
    "AWS_ACCESS_KEY_ID": "testing",
    "AWS_SECRET_ACCESS_KEY": "testing",
    "AWS_EC2_METADATA_DISABLED": "true",
    "PYTEST_ADDOPTS": "",
    "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    "DATABASE_URL": "",
    "BROKER_URL": "",
}


def run(folder: Path, line: str, url: str, host: str = LOOPBACK) -> tuple[int, str]:
    """Run `[NAME=VALUE]... MODULE ARGUMENT...` with `url` in place of $URL, and return the exit code and output."""
    words = [word.replace("$URL", url) for word in shlex.split(line)]
    code, output = forks.call(_run, folder, words, host)
    assert BLOCKED not in output, output
    return code, output


def _run(folder: Path, words: list[str], host: str) -> tuple[int, str]:
    _allow_only(host)
    os.chdir(folder)
    sys.path.insert(0, str(folder))
    os.environ.update(ENVIRONMENT)
    while "=" in words[0]:
        name, _, value = words.pop(0).partition("=")
        os.environ[name] = value
    sys.argv = words
    with TemporaryFile() as output:
        os.dup2(output.fileno(), 1)
        os.dup2(output.fileno(), 2)
        code = 0
        try:
            runpy.run_module(words[0], run_name="__main__")
        except SystemExit as end:
            code = int(end.code or 0)
        except Exception:
            traceback.print_exc()
            code = 1
        sys.stdout.flush()
        sys.stderr.flush()
        output.seek(0)
        return code, output.read().decode()


def _allow_only(allowed: str) -> None:
    """Keep a part of a password from being looked up as a host, even if the code under test is wrong."""
    resolve = socket.getaddrinfo

    def check(host):
        if host not in (None, allowed):
            print(BLOCKED, file=sys.stderr)
            raise RuntimeError(BLOCKED)

    def checked_resolve(host, *arguments, **options):
        check(host)
        return resolve(host, *arguments, **options)

    socket.getaddrinfo = checked_resolve

    # A driver in C has its own resolver, so it must not be called at all.
    @event.listens_for(Engine, "do_connect")
    def check_driver_arguments(_dialect, _record, _arguments, parameters):
        check(parameters.get("host"))
