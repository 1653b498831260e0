"""A service with two tenants, whose routes and worker run in this process."""

import hmac
import json

from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker
from sqlalchemy.pool import NullPool

from tests.runtime.dead_letters.harness import ASYNC_DRIVERS
from tests.runtime.webhooks.batches import Server
from tests.runtime.webhooks.queue.queued import QueuedServer
from tests.runtime.webhooks.sites import Site
from tests.runtime.webhooks.verification import import_verify
from tests.support import shop

SECRETS = {"acme": "first-secret", "zeta": "second-secret"}
KEY = """\
key: {tenant: string(50), event_id: string(100)}
producer: {preset: github, key: {tenant: property.tenant, event_id: header.X-GitHub-Delivery}}
"""
SPEC = """\
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
dead_letters: true
messages:
  Push: {ref: string, tenant: {type: string, from: property.tenant}}
consumers:
  credit: {handles: {push: Push}}
"""


def spec_for(framework, *, worker=False, lines=KEY):
    client, api = framework.split("-")
    return f"{SPEC}{lines}api: {api}\nbroker: {{kind: webhook, client: {client}, worker: {json.dumps(worker)}}}\n"


def prefix(spec, name="tenant"):
    return {"url_prefix": f"/hooks/<{name}>"} if "flask" in spec else {"prefix": f"/hooks/{{{name}}}"}


def secrets_of(tenant):
    return SECRETS.get(tenant)


def signed_push(ref, secret):
    body = json.dumps({"ref": ref, "tenant": "in the body"}).encode()
    signature = "sha256=" + hmac.new(secret.encode(), body, "sha256").hexdigest()
    return body, {"X-GitHub-Event": "push", "X-GitHub-Delivery": ref, "X-Hub-Signature-256": signature}


class Service(Site):
    """Its handler fails for the refs in `failing`. `start` is the fixture."""

    def __init__(self, start, spec):
        self.spec = spec
        self.server = start(spec, QueuedServer if "worker: true" in spec else Server)
        self.package = self.server.package
        self.failing = set()
        self.server._harness.set_handler("credit", self._apply)
        engine = self.server.engine
        self.sessions = sessionmaker(engine)
        if "api: async" in spec:
            url = engine.url.set(drivername=ASYNC_DRIVERS[engine.name])
            self.sessions = async_sessionmaker(create_async_engine(url, poolclass=NullPool))
        self.mount()

    def _apply(self, session, message):
        if message.ref in self.failing:
            raise self.server._harness.package.PermanentFailure("not yet")
        session.execute(shop.credit(f"{message.tenant} {message.ref}"))

    def mount(self, *, include=None, **options):
        defaults = {"verify": import_verify(self), "secrets_of": secrets_of}
        return super().mount(include=include or prefix(self.spec), **defaults | options)

    def push(self, tenant, ref, secret=None, headers=None):
        """Post an event, by default with the tenant's own secret. Return the status."""
        body, signed = signed_push(ref, SECRETS[tenant] if secret is None else secret)
        return self.post(body, signed | (headers or {}), path=f"/hooks/{tenant}/credit?tenant=zeta")

    def effects(self):
        """Let any worker finish, and list what the handler has written."""
        if isinstance(self.server, QueuedServer):
            self.server.work()
        return sorted(self.server.effects.elements())

    def is_untouched(self):
        return not (self.server.rows or self.server.effects)
