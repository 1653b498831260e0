"""A generated outbox with its own database and destination, for the outbox's benchmark."""

import json
import subprocess
import sys
from contextlib import ExitStack, closing, contextmanager
from importlib import import_module
from pathlib import Path
from time import monotonic, sleep
from uuid import uuid4

import psutil
import sqlalchemy as sa
from sqlalchemy.orm import Session

from tests.support.generated import environment, generated
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

NOTE = "x" * 270
BODY = json.dumps({"account": "a", "note": NOTE})
_TIMEOUT_SECONDS = 600
_SPEC = """
inbox: orders
dialects: [postgresql]
messages:
  Credited: {{account: string, note: text}}
consumers: [credit]
outbox:
  broker: {broker}
  publishes:
    Credited: {{to: {to}, key: account}}
"""
_FILL = """
INSERT INTO orders_outbox (id, aggregatetype, aggregateid, type, payload, created_at)
SELECT gen_random_uuid(), :to, :prefix || number % :keys, 'Credited', :body, now()
FROM generate_series(1, CAST(:count AS integer)) AS number
"""
_FAIL = "UPDATE orders_outbox SET failed = 1, attempts = 1, retry_at = now() + interval '1 day'"


class Rig:
    def __init__(self, package, engine, source):
        self.package = package
        self.engine = engine
        self.source = source

    def module(self, name):
        return import_module(f"{self.package.__name__}.{name}")

    def execute(self, statement, **parameters):
        """Commit a statement, and return its first column."""
        with self.engine.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
            result = connection.execute(sa.text(statement), parameters)
            return result.scalars().all() if result.returns_rows else None

    def fill(self, count, keys, prefix="ready"):
        self.execute(_FILL, to=self.source.name, prefix=prefix, keys=keys, body=BODY, count=count)

    def reset(self, held=0):
        """Empty the table. Then add `held` rows, with a failed row in front of every 50."""
        self.execute("TRUNCATE orders_outbox")
        if held:
            keys = held // 50
            self.fill(keys, keys, "held")
            self.execute(_FAIL)
            self.fill(held, keys, "held")
            self.execute("ANALYZE orders_outbox")

    def publish(self):
        with Session(self.engine) as session, session.begin():
            self.package.publish(session, self.module("messages").Credited(account="a", note=NOTE))

    def wait_until_sent(self):
        """Wait until the newest row that is not held back has left the table."""
        newest = "SELECT aggregateid FROM orders_outbox ORDER BY seq DESC LIMIT 1"
        deadline = monotonic() + _TIMEOUT_SECONDS
        while any(not key.startswith("held") for key in self.execute(newest)):
            if monotonic() > deadline:
                raise RuntimeError("the relay did not send its messages")
            sleep(0.1)

    @contextmanager
    def relay(self, *arguments):
        """Yield the process of the command `relay`, once it has sent all that is ready."""
        url = self.engine.url.update_query_dict({"application_name": self.source.name})
        variables = {"DATABASE_URL": url.render_as_string(hide_password=False), "BROKER_URL": self.source.url}
        command = [sys.executable, "-m", self.package.__name__, "relay", *arguments]
        self.publish()
        process = psutil.Popen(command, env=environment() | variables, stderr=subprocess.DEVNULL)
        try:
            self.wait_until_sent()
            yield process
        finally:
            process.kill()
            process.wait()

    def relay_backend(self):
        """Return the server's process for the relay's connection. The server must be on this machine."""
        (pid,) = self.execute("SELECT pid FROM pg_stat_activity WHERE application_name = :name", name=self.source.name)
        return psutil.Process(pid)


def peak_mebibytes(process):
    """Return the most resident memory that a process has had, as Linux reports it."""
    status = Path(f"/proc/{process.pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) / 1024


@contextmanager
def outbox_rig(source_class):
    with ExitStack() as stack:
        url = stack.enter_context(postgresql_database())
        source = stack.enter_context(closing(source_class(f"benchmark_{uuid4().hex}")))
        package = generated(_SPEC.format(broker=source.kind, to=source.name))
        # Like the command's own engine, this one prepares no statements.
        engine = sa.create_engine(url.set(drivername=POSTGRESQL_DRIVER), connect_args={"prepare_threshold": None})
        stack.callback(engine.dispose)
        package.models.Base.metadata.create_all(engine)
        yield Rig(package, engine, source)
