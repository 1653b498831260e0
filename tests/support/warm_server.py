"""The server of `warm_start.py`. It imports the slow libraries once, and forks for each program.

The invariant: a fork runs only while its client lives, and the client ends with the fork's exit status.
"""

import atexit
import fcntl
import gc
import marshal
import os
import runpy
import select
import signal
import socket
import sys
import threading
from contextlib import suppress
from importlib import import_module, invalidate_caches
from importlib.machinery import PathFinder
from pathlib import Path
from types import ModuleType

from warm_client import STREAMS, start_settings

# No module of inboxgen is listed, because importing the runtime adds listeners to SQLAlchemy.
LIBRARIES = (
    "alembic.autogenerate",
    "alembic.config",
    "click",
    "jinja2",
    "psycopg",
    "pydantic.main",
    "pymysql",
    "pytest",
    "sqlalchemy.dialects.mssql",
    "sqlalchemy.dialects.mysql",
    "sqlalchemy.dialects.postgresql",
    "sqlalchemy.dialects.sqlite",
    "sqlalchemy.ext.asyncio",
    "sqlalchemy.orm",
    "sqlglot",
    "sqlite3",
    "yaml",
)


def serve(listener):
    """Return a request, but only in the fork that must run it."""
    clients = {}

    def report_exits(*_):
        while clients and (ended := os.waitpid(-1, os.WNOHANG))[0]:
            with clients.pop(ended[0]) as client:
                _reply(client, os.waitstatus_to_exitcode(ended[1]))

    signal.signal(signal.SIGCHLD, report_exits)
    while True:
        client, _ = listener.accept()
        # The handler must not run before the fork's client is known.
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
        _, descriptors, _, _ = socket.recv_fds(client, 1, len(STREAMS) + 1)
        if (request := _usable_request(client)) is None:
            with client:
                _reply(client, None)
        elif process_id := os.fork():
            clients[process_id] = client
            _reply(client, process_id)
        else:
            for connection in (client, *clients.values()):
                connection.close()
            _replace_client(*descriptors)
            return request
        for descriptor in descriptors:
            os.close(descriptor)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])


def _replace_client(lifeline, *streams):
    """Give a new fork its client's streams and lifetime, and the signal handling of a new process."""
    die_when_closed(lifeline)
    for number, stream in zip(STREAMS, streams, strict=True):
        os.dup2(stream, number)
        os.close(stream)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])


def die_when_closed(pipe):
    """Have the kernel kill this process when the pipe's writer ends, even before a wait for it returns."""
    os.set_inheritable(pipe, False)
    fcntl.fcntl(pipe, fcntl.F_SETOWN, os.getpid())
    fcntl.fcntl(pipe, fcntl.F_SETSIG, signal.SIGKILL)
    fcntl.fcntl(pipe, fcntl.F_SETFL, os.O_ASYNC)
    if select.select([pipe], [], [], 0)[0]:  # It has already ended.
        signal.raise_signal(signal.SIGKILL)


def _reply(client, value):
    with suppress(ConnectionError):  # The client was killed.
        client.sendall(marshal.dumps(value))


def _usable_request(client):
    """Read a request. Return None if a fork would differ from a new process."""
    try:
        with client.makefile("rb") as channel:
            request = marshal.load(channel)
    except EOFError, ConnectionError:
        return None
    program = request["argv"][0]
    if program in ("", "-") or request["settings"] != start_settings():
        return None
    request["path"].insert(0, _first_folder(program, request["cwd"]))
    own_folders = [str(Path(request["cwd"], folder)) for folder in request["path"] if folder not in sys.path]
    return None if any(map(_replaces_a_library, own_folders)) else request


def _first_folder(program, cwd):
    """Return the folder that Python puts first on the import path."""
    return {"-c": "", "-m": cwd}.get(program, str(Path(cwd, program).resolve().parent))


def _replaces_a_library(folder):
    invalidate_caches()
    names = {path.stem for path in Path(folder).glob("*")} & sys.modules.keys() - {"__main__"}
    # A folder without `__init__.py`, such as a project's alembic/, has no origin and hides nothing.
    return any((spec := PathFinder.find_spec(name, [folder])) and spec.origin for name in names)


def run(request):
    """Run the program as the interpreter would."""
    os.chdir(request["cwd"])
    os.environ.clear()
    os.environ.update(request["environment"])
    sys.path[:], sys.argv[:], sys.orig_argv[:] = request["path"], request["argv"], request["orig_argv"]
    sys.path_importer_cache.clear()
    if request["is_unbuffered"]:
        sys.stdout.reconfigure(line_buffering=True)
    program = sys.orig_argv[-len(sys.argv)]
    main = sys.modules["__main__"] = ModuleType("__main__")
    match sys.argv[0]:
        case "-m":
            runpy.run_module(program, run_name="__main__", alter_sys=True)
        case "-c":
            exec(program, vars(main))
        case _:
            runpy.run_path(str(Path(program).absolute()), run_name="__main__")


def exit_without_unloading(exit_code):
    """Shut down as the interpreter does, except for the unloading of modules, which takes a tenth of a second.

    Return if the exit is left to the interpreter: a test wants all of it, or there is a message or an error to print.
    """
    if os.environ.get("INBOXGEN_TEST_FULL_SHUTDOWN") or not isinstance(exit_code, int | None):
        return
    threading._shutdown()
    atexit._run_exitfuncs()
    with suppress(AttributeError, OSError, ValueError):  # A stream is missing, broken or closed.
        for stream in (sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__):
            stream.flush()
        os._exit(exit_code or 0)


if __name__ == "__main__":
    die_when_closed(sys.stdin.fileno())
    del sys.path[0]  # This folder's modules would hide others.
    for library in LIBRARIES:
        import_module(library)
    gc.freeze()  # Otherwise a fork's first collection copies every page.
    with socket.socket(fileno=int(sys.argv[1])) as requests:
        request = serve(requests)
    try:
        run(request)
    except SystemExit as end:
        exit_without_unloading(end.code)
        raise
    exit_without_unloading(0)
