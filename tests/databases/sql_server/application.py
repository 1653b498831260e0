"""An inbox with every consumer option, and helpers that deliver messages to it and run its commands."""

from importlib import import_module
from uuid import UUID

from tests.databases.sql_server.deliveries import apply
from tests.support.outcomes import outcome_name

EVERY_OPTION = """\
inbox: orders
dialects: [mssql, postgresql]
messages:
  Order: {name: string, version: bigint}
consumers:
  billing: {handles: Order, result: Order, fast_path: true, fingerprint: [name], stored_as: Invoicing}
  shipping: {handles: Order, ignore_older: {entity: name, version: version, carries: state}}
  email: {handles: Order, effect: external, lease: 1m}
  sms: {handles: Order, effect: external, lease: 1m, on_unknown: retry, idempotency_window: 24h}
  search: {handles: Order, effect: natural}
  report: {handles: Order, batch: whole}
broker:
  kind: azure-service-bus
  lock_duration: 5m
  max_deliveries: 10
  time_to_live: 14d
  dead_letter_replay: 30d
  publisher_retry: 7d
retention: 36500d
dead_letters: {max_failures: 1}
"""
FIRST_ID = str(UUID(int=1))


def credit(session, order):
    apply(session, f"{order.name}{order.version}")


class Application:
    def __init__(self, bench, monkeypatch, capsys):
        self.bench = bench
        self.package = bench.package
        self.database = bench.database
        self.sessions = bench.sessions()
        self._monkeypatch = monkeypatch
        self._capsys = capsys

    def module(self, name):
        return import_module(f"{self.package.__name__}.{name}")

    def key(self, number=1):
        return self.package.MessageKey(message_id=UUID(int=number))

    def order(self, name="a", version=1):
        return self.module("messages").Order(name=name, version=version)

    def set_handler(self, consumer, handler):
        self._monkeypatch.setattr(self.module(f"handlers.{consumer}"), "handle", handler)

    def consume(self, consumer, number=1, handler=credit, **fields):
        self.set_handler(consumer, handler)
        return getattr(self.package, f"consume_{consumer}")(self.sessions, self.key(number), self.order(**fields))

    def outcome(self, *arguments, **options):
        return outcome_name(self.package, lambda: self.consume(*arguments, **options))

    def credits(self):
        return [message for (message,) in self.database.query("SELECT message FROM credits ORDER BY id")]

    def command(self, line, exit_code=0):
        """Run a command, check its exit code, and return its output."""
        url = self.sessions.kw["bind"].url.render_as_string(hide_password=False)
        self._monkeypatch.setattr("sys.argv", ["inbox", *line.split(), "--url", url])
        code = self.module("__main__").main()
        output = "".join(self._capsys.readouterr())
        assert code == exit_code, output
        return output
