"""End the current process without any cleanup, as the OOM killer would."""

import signal
import sys

# On Windows, os.kill() calls TerminateProcess, with the signal's number as the exit code.
_SIGNAL = signal.SIGTERM if sys.platform == "win32" else signal.SIGKILL
CRASH_EXIT_CODE = _SIGNAL if sys.platform == "win32" else -_SIGNAL
# An expression for scripts that import `os`.
CRASH = f"os.kill(os.getpid(), {_SIGNAL:d})"
