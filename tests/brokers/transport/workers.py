"""Workers of a generated package, in processes of their own."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from threading import Lock
from types import ModuleType

from sqlalchemy import Engine

from tests.brokers.transport.blocking import async_url, is_async
from tests.support.generated import environment
from tests.support.warm_start import warm

TIMEOUT_SECONDS = 60


class ForkServer:
    """The client of `tests.brokers.transport.fork_server`. Closing it kills the processes that are still running."""

    def __init__(self, *libraries: Path) -> None:
        """The folders in `libraries` take precedence over the installed packages."""
        command = [sys.executable, "-m", "tests.brokers.transport.fork_server"]
        self._process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=warm(environment(*libraries)), text=True
        )
        self._lock = Lock()

    def start(self, module, arguments, log, *, variables=None, preload=()) -> int:
        """Run `module.main()` in a new process, and return its id."""
        return self._request(
            module=module, arguments=arguments, log=str(log), environment=variables or {}, preload=preload
        )

    def poll(self, process_id: int) -> int | None:
        """Return the exit code, which can be collected only once, or None if the process is running."""
        return self._request(process_id=process_id)

    def close(self) -> None:
        self._process.communicate()

    def _request(self, **request):
        with self._lock:
            print(json.dumps(request), file=self._process.stdin, flush=True)
            response = self._process.stdout.readline()
        assert response, "the fork server has exited; see its traceback in the captured stderr"
        return json.loads(response)


class WorkerLauncher(ForkServer):
    """A fork server for the workers of one package."""

    def __init__(self, package: ModuleType, worker: str = "", *libraries: Path) -> None:
        """`worker` names the module whose `main` replaces the package's own."""
        super().__init__(*libraries)
        self.package = package.__name__
        self.is_async = is_async(package)
        self.module = worker or f"{self.package}.__main__"
        self.preload = [f"{self.package}.transport", "psycopg", "tests.brokers.transport.work"]


class Worker:
    """A process that runs `python -m <package> run credit=<place>` and logs to a file."""

    def __init__(
        self, launcher: WorkerLauncher, engine: Engine, place: str, url: str, log: Path, *options: str
    ) -> None:
        self.log, self.launcher, self.health = log, launcher, log.with_suffix(".health")
        database = (async_url(engine.url) if launcher.is_async else engine.url).render_as_string(hide_password=False)
        served = ["--url", database, "--broker", url, "--health-file", str(self.health)]
        arguments = [*self.first_arguments(place), *served, *options]
        self.id = launcher.start(launcher.module, arguments, log, preload=launcher.preload)

    def first_arguments(self, place: str) -> list[str]:
        return ["run", f"credit={place}"]

    def stop(self) -> int:
        """Send SIGTERM, and return the exit code."""
        return self.end(signal.SIGTERM)

    def end(self, number: signal.Signals) -> int:
        self.send_signal(number)
        return self.wait()

    def send_signal(self, number: signal.Signals) -> None:
        os.kill(self.id, number)

    def wait(self) -> int:
        """Return the exit code, or the negated number of the terminating signal."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while (exit_code := self.launcher.poll(self.id)) is None:
            assert time.monotonic() < deadline, f"the worker did not exit:\n{self.output()}"
            time.sleep(0.02)
        return exit_code

    def output(self) -> str:
        return self.log.read_text() if self.log.exists() else ""


def wait_until(true: Callable[[], object], what: str, timeout: float = TIMEOUT_SECONDS) -> None:
    """Poll a condition until it is true."""
    until = time.monotonic() + timeout
    while not true():
        assert time.monotonic() < until, f"timed out waiting for {what}"
        time.sleep(0.05)
