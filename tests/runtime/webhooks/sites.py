"""An application with webhook routes, called in this process."""

import asyncio
import json
import sqlite3
from contextlib import closing

import httpx
from flask import Flask

from tests.runtime.decoding.support import Package
from tests.runtime.webhooks.server import application
from tests.support.generated import Change, package_sources

HANDLER = """
received = []

{prefix}def handle(session, message):
    if message == {{"fail": True}}:
        raise ValueError("no such account")
    received.append(message)
"""


def package_for(lines, framework, legacy=(), options=""):
    """`options` follow `client` in the spec's `broker`."""
    client, api = framework.split("-")
    broker = f"{{kind: webhook, client: {client}{options}}}"
    spec = f"inbox: orders\ndialects: [sqlite]\napi: {api}\nbroker: {broker}\n{lines}\n"
    if "consumers:" not in lines:
        spec += "consumers: [credit, email]\n"
    handler = HANDLER.format(prefix="async " if api == "async" else "")
    return Package(spec, legacy=legacy, changes=(replaced_handler(spec, "credit", handler),))


def replaced_handler(spec, consumer, source):
    return Change(f"handlers/{consumer}", package_sources(spec)[f"handlers/{consumer}.py"], source)


class Site:
    def __init__(self, package, sessions, database, consumer="credit"):
        self.package = package
        self.sessions = sessions
        self.received = getattr(package, f"handlers.{consumer}").received
        self.received.clear()
        self.app = None
        self._database = database

    def mount(self, *, include=None, **options):
        """Build the application. `options` are those of `webhooks`, and `include` those of the framework."""
        self.app = application(self.package.transport.webhooks(self.sessions, **options), **include or {})
        return self

    def start(self):
        """Run FastAPI's startup and shutdown. Flask has started when it is mounted."""

        async def run_lifespan():
            async with self.app.router.lifespan_context(self.app):
                pass

        if not isinstance(self.app, Flask):
            asyncio.run(run_lifespan())
        return self

    def request(self, body, headers=None, path="/credit", method="POST"):
        content = body if isinstance(body, bytes) else json.dumps(body).encode()
        request = httpx.Request(method, f"http://127.0.0.1{path}", content=content, headers=headers)
        if isinstance(self.app, Flask):
            with httpx.Client(transport=httpx.WSGITransport(self.app)) as client:
                return client.send(request)
        client = httpx.AsyncClient(transport=httpx.ASGITransport(self.app, raise_app_exceptions=False))
        return asyncio.run(client.send(request))

    def post(self, *arguments, **options):
        """Send a request, and return the status."""
        return self.request(*arguments, **options).status_code

    def rows(self, table):
        with closing(sqlite3.connect(self._database)) as connection:
            connection.row_factory = sqlite3.Row
            return [dict(row) for row in connection.execute(f"SELECT * FROM {table}")]

    def letters(self):
        return self.rows("orders_dead_letters")

    def is_untouched(self):
        return not (self.received or self.rows("inbox") or self.letters())
