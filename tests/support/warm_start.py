"""Let Python subprocesses skip the imports of the slow libraries, which take a second or more.

A process whose environment comes from `warm` starts as usual, and then hands its program to a fork of a server that has
imported those libraries: see `startup/warm_client.py` and `warm_server.py`. Its streams, exit status and signals work
as before, also if a shell has started it. SIGSTOP and the process id reach only the idle first process.

A test of start-up, of which libraries a program imports, or of what it frees at its exit must keep a real new process,
and so must not use `warm`. Nor must a test that kills a program with child processes, which could outlive the first
process for a moment.
"""

import atexit
import os
import socket
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from tests.support.shared_folders import shared_root
from tests.support.startup.warm_client import SOCKET_VARIABLE, start_variables

SERVER = Path(__file__).with_name("warm_server.py")
STARTUP = Path(__file__).with_name("startup")


def warm(environment: Mapping[str, str] = os.environ) -> dict[str, str]:
    """Return a copy of the environment, in which Python programs start warm. This needs Linux."""
    if sys.platform != "linux":
        return dict(environment)
    return {**environment, SOCKET_VARIABLE: _start_server(start_variables(environment))}


@cache
def _start_server(variables: frozenset[tuple[str, str]]) -> str:
    """Start a server with these variables. Return the path of its socket, which accepts requests at once."""
    others = os.environ.items() - start_variables(os.environ)
    path = Path(tempfile.mkdtemp(prefix=".warm-", dir=shared_root()), "socket")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        listener.listen()
        server = subprocess.Popen(
            [sys.executable, SERVER, str(listener.fileno())],
            # The forks keep Python's objects for these streams, which must not believe that they can seek.
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            pass_fds=[listener.fileno()],
            env=dict(others | variables) | {"PYTHONPATH": str(STARTUP)},
        )
    atexit.register(_stop, server)
    return str(path)


def _stop(server: subprocess.Popen[bytes]) -> None:
    _, errors = server.communicate()  # The server ends with its input.
    sys.stderr.write(errors.decode())
