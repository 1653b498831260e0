"""Runs `python -m PACKAGE run` for a package whose handler is in a file."""

import subprocess
import sys
import time
from contextlib import contextmanager

from tests.support.generated import environment
from tests.support.warm_start import warm

WAIT_SECONDS = 120


class Worker(subprocess.Popen):
    def wait_until(self, condition):
        deadline = time.monotonic() + WAIT_SECONDS
        while not condition():
            assert self.poll() is None and time.monotonic() < deadline
            time.sleep(0.05)

    def stop(self):
        self.terminate()
        assert self.wait(WAIT_SECONDS) == 0


@contextmanager
def running_worker(package, folder, *options, url=None):
    """Yield a worker for the consumer `credit`. It can import the modules in `folder`."""
    connection = ["--url", url.render_as_string(hide_password=False)] if url else []
    command = [sys.executable, "-m", package, "run", "credit", *connection, *options]
    with Worker(command, cwd=folder, env=warm(environment(folder))) as worker:
        try:
            yield worker
        finally:
            worker.kill()
