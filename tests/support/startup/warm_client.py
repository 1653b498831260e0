"""Hand this process's program to the server of `tests/support/warm_start.py`, and end as that program does."""

import marshal
import os
import signal
import socket
import sys
from contextlib import suppress

SOCKET_VARIABLE = "INBOXGEN_TEST_WARM_SOCKET"
STREAMS = [0, 1, 2]
FORWARDED_SIGNALS = ("SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2")
# The variables that the interpreter or a library reads only once.
_READ_AT_START = ("PYTHON", "LANG", "LC_", "LD_", "TZ", "COVERAGE", "PSYCOPG", "INBOXGEN_TEST_FULL_SHUTDOWN")


def start_variables(environment):
    """Return the variables that a fork cannot apply. It does get its own import path."""
    names = (name for name in environment if name.startswith(_READ_AT_START) and name != "PYTHONPATH")
    return frozenset((name, environment[name]) for name in names)


def start_settings():
    """Describe what a fork inherits from the server and cannot change."""
    return sys.prefix, tuple(sys.flags), sys.warnoptions, start_variables(os.environ)


def hand_over():
    """Return only if the program has to run in this process."""
    # One of the listed descriptors is the listing's own. A fork would lack any others.
    if len(os.listdir("/proc/self/fd")) != len(STREAMS) + 1:  # noqa: PTH208 (pathlib is slow to import)
        return
    request = {
        "settings": start_settings(),
        "argv": sys.argv,
        "orig_argv": sys.orig_argv,
        "path": sys.path,
        "cwd": os.getcwd(),  # noqa: PTH109
        "environment": dict(os.environ),
        "is_unbuffered": sys.stdout.write_through,
    }
    with socket.socket(socket.AF_UNIX) as server, server.makefile("rwb") as channel:
        server.connect(os.environ[SOCKET_VARIABLE])
        lifeline, held_until_exit = os.pipe()
        socket.send_fds(server, [b"\0"], [lifeline, *STREAMS])
        marshal.dump(request, channel)
        channel.flush()
        # A signal that arrives before its handler is installed must still reach the program.
        signals = [signal.Signals[name] for name in FORWARDED_SIGNALS]
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, signals)
        if (process_id := marshal.load(channel)) is None:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            os.close(lifeline)
            os.close(held_until_exit)
            return

        def forward(number, _frame):
            with suppress(ProcessLookupError):
                os.kill(process_id, number)

        for number in signals:
            signal.signal(number, forward)
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        _exit_with(marshal.load(channel))


def _exit_with(exit_code):
    """Exit with a code, or by the signal whose negated number that is."""
    if exit_code < 0:
        with suppress(OSError):  # SIGKILL cannot have a handler.
            signal.signal(-exit_code, signal.SIG_DFL)
        signal.raise_signal(-exit_code)
    os._exit(exit_code)
