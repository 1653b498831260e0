"""The chain's workers and relays, which run the generated commands."""

import os
import signal
from contextlib import closing, contextmanager
from urllib.parse import urlsplit

from tests.brokers.transport.fault_proxy import FaultProxy
from tests.brokers.transport.workers import wait_until

PRELOAD = ("psycopg", "sqlalchemy.dialects.postgresql")


class Process:
    """A command of a generated package. Closing the fork server kills it."""

    def __init__(self, forks, package, arguments, log, database_url, broker_url):
        self.log = log
        self._forks = forks
        self._module = f"{package.__name__}.__main__"
        self._health_file = log.with_suffix(".health")
        self._arguments = [*arguments, "--health-file", str(self._health_file)]
        self._variables = {"DATABASE_URL": database_url.render_as_string(hide_password=False), "BROKER_URL": broker_url}
        self.start()

    def start(self):
        self._exit_code = None
        self._health_file.unlink(missing_ok=True)
        self._id = self._forks.start(
            self._module, self._arguments, self.log, variables=self._variables, preload=PRELOAD
        )

    def wait_until_started(self):
        wait_until(lambda: self.has_exited() or self._health_file.exists(), f"the start of {self.log.stem}")
        assert not self.has_exited()

    def end(self, signal_number):
        """Send a signal, and return the exit code."""
        os.kill(self._id, signal_number)
        wait_until(self.has_exited, f"the exit of {self.log.stem}")
        return self._exit_code

    @contextmanager
    def frozen(self):
        os.kill(self._id, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self._id, signal.SIGCONT)

    def has_exited(self):
        if self._exit_code is None:
            self._exit_code = self._forks.poll(self._id)
        return self._exit_code is not None


class Relay(Process):
    """A relay with its own proxies to the database and the broker."""

    def __init__(self, stack, forks, package, log, database_url, broker):
        address = urlsplit(broker.url)
        self.to_broker = stack.enter_context(closing(broker.proxy_class(address.hostname, address.port)))
        self.to_database = stack.enter_context(closing(FaultProxy(database_url.host, database_url.port or 5432)))
        proxied_url = database_url.set(host="127.0.0.1", port=self.to_database.port)
        super().__init__(forks, package, ["relay"], log, proxied_url, self.to_broker.over(broker.url))
