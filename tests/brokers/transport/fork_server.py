"""Fork workers from one warm process, so that each library is imported only once.

Each input line is a JSON object with the arguments of `start` or of `poll`. Each output line is the JSON result.
"""

import atexit
import gc
import json
import os
import signal
import sys
import threading
import traceback
from contextlib import suppress
from importlib import import_module, invalidate_caches

IS_MEASURED = "COVERAGE_PROCESS_CONFIG" in os.environ
# Ends a measured worker at once. Unlike SIGKILL, this lets coverage.py save its data.
EXIT_SIGNAL = signal.SIGVTALRM

running = set()


def start(module, arguments, log, environment, preload):
    """Run `module.main()` in a new process group, and return its process id."""
    invalidate_caches()  # the package may have just been generated
    for name in preload:
        import_module(name)
    main = import_module(module).main
    gc.freeze()  # otherwise the child's first collection copies every page
    if process_id := os.fork():
        os.setpgid(process_id, process_id)
        running.add(process_id)
        return process_id
    exit_code = 1
    try:
        os.setpgid(0, 0)
        _redirect_streams(log)
        if IS_MEASURED:
            signal.signal(EXIT_SIGNAL, lambda *_: os._exit(1))
        os.environ.update(environment)
        sys.argv[1:] = arguments
        exit_code = _run(main)
    finally:
        os._exit(exit_code)


def poll(process_id):
    """Return a worker's exit code, or None if it is still running."""
    if not os.waitid(os.P_PID, process_id, os.WEXITED | os.WNOHANG | os.WNOWAIT):
        return None
    _kill_group(process_id)  # a framework's pool can outlive its parent
    running.remove(process_id)
    return os.waitstatus_to_exitcode(os.waitpid(process_id, 0)[1])


def _redirect_streams(log):
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    output = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    os.dup2(output, 1)
    os.dup2(output, 2)


def _run(main):
    """Call `main`, then shut down as the interpreter does, except for the slow unloading of modules."""
    try:
        exit_code = main()
    except SystemExit as error:
        exit_code = error.code
    except BaseException:
        traceback.print_exc()
        exit_code = 1
    threading._shutdown()  # a non-daemon thread keeps a real process alive too
    atexit._run_exitfuncs()
    sys.stdout.flush()
    return int(exit_code or 0)


def _kill_group(process_id):
    with suppress(ProcessLookupError):
        os.killpg(process_id, signal.SIGKILL)


def serve():
    try:
        for line in sys.stdin:
            request = json.loads(line)
            result = start(**request) if "module" in request else poll(**request)
            print(json.dumps(result), flush=True)
    finally:
        for process_id in running:
            _kill_group(process_id)


if __name__ == "__main__":
    serve()
