"""The generator and generated code use a name that Windows lacks only behind a check."""

import ast
import asyncio
import re
import signal

import pytest

from inboxgen.runtime.worker.flavor_async import stop_on_signal
from tests.product.examples.selection import covering_modules
from tests.support.library import RUNTIME
from tests.support.pages import ROOT
from tests.support.trees import EXAMPLES, tree

UNIX_ONLY = re.compile(
    r"""
    (curses|fcntl|grp|posix|pty|pwd|readline|resource|syslog|termios|tty|uvloop)(\..+)?
    | os\.(fork\w*|register_at_fork|killpg|[gs]ete?[ug]id|[gs]et(sid|pgid|pgrp)|uname|nice|[fl]?chown|mkfifo|sysconf
        |getloadavg|sched_\w+|wait[34]?|fdatasync|lockf|WNOHANG|O_(NONBLOCK|CLOEXEC|NOFOLLOW|DIRECTORY))
    | signal\.(SIG(?!(INT|TERM|ABRT|FPE|ILL|SEGV|_DFL|_IGN)$)\w+|alarm|pause|[gs]etitimer|pthread_\w+|sigwait\w*)
    | socket\.(AF_UNIX|SO_REUSEPORT|TCP_USER_TIMEOUT|MSG_DONTWAIT)
    | select\.(poll|epoll|kqueue)
    | time\.(tzset|clock_\w+)
    | .+\.(add|remove)_signal_handler
    """,
    re.VERBOSE,
)
GUARD = re.compile(r"hasattr\(|sys\.platform|ImportError|AttributeError|NotImplementedError")


def unguarded_names(node):
    children = list(ast.iter_child_nodes(node))
    names = []
    checks = []
    match node:
        case ast.Import():
            names = [alias.name for alias in node.names]
        case ast.ImportFrom(level=0):
            names = [f"{node.module}.{alias.name}" for alias in node.names]
        case ast.Attribute():
            # The import is enough to report a module, and a variable can have the same name.
            owner = getattr(node.value, "id", "")
            names = [f"{owner if owner in ('os', 'signal', 'socket', 'select', 'time') else '_'}.{node.attr}"]
        case ast.If():
            checks = [node.test]
        case ast.Try():
            checks = [handler.type for handler in node.handlers if handler.type]
        case ast.BoolOp(op=ast.And(), values=[first, *_]) if ast.unparse(first) == "os.name == 'posix'":
            return
    if any(GUARD.search(ast.unparse(check)) for check in checks):
        children = [child for child in children if child not in node.body]
    yield from filter(UNIX_ONLY.fullmatch, names)
    for child in children:
        yield from unguarded_names(child)


@pytest.mark.parametrize(
    "code", ["import fcntl", "from os import register_at_fork", "signal.SIGKILL", "get_loop().add_signal_handler(2, f)"]
)
def test_detection(code):
    assert list(unguarded_names(ast.parse(f"if is_ready: {code}")))
    assert not list(unguarded_names(ast.parse(f"if sys.platform != 'win32': {code}")))


def test_no_unconditional_unix_name():
    files = covering_modules(map(tree, EXAMPLES))
    assert [(file, name) for file in files for name in unguarded_names(ast.parse(file.read_bytes()))] == []


def test_no_unconditional_unix_name_in_the_generator():
    files = (file for file in (ROOT / "inboxgen").rglob("*.py") if not file.is_relative_to(RUNTIME))
    assert [(file, name) for file in files for name in unguarded_names(ast.parse(file.read_bytes()))] == []


def test_async_worker_stops_on_a_loop_without_signal_handlers(monkeypatch):
    handlers = {}

    async def stop_with(number):
        with monkeypatch.context() as patch:
            loop_class = type(asyncio.get_running_loop())
            patch.setattr(loop_class, "add_signal_handler", asyncio.AbstractEventLoop.add_signal_handler)
            patch.setattr(signal, "signal", handlers.__setitem__)
            stop = stop_on_signal()
        handlers[number](number, None)
        return await asyncio.wait_for(stop.wait(), 60)

    assert asyncio.run(stop_with(signal.SIGINT))
