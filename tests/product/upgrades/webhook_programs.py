"""Programs written against the released webhooks that have a worker or a tenant."""

import importlib
import os
import signal
import threading
import time

import pytest
from sqlalchemy.orm import sessionmaker

from tests.product.upgrades.programs import command, post, stored_letters

TENANT_SESSIONS = sessionmaker(info={"tenant": "north"})


def work(inbox, sessions, rows_left, *options):
    """Run the worker until the table has only so many rows. Return the events that were applied."""

    def stop_when_done():
        deadline = time.monotonic() + 60
        while len(stored_letters(inbox, sessions)) > rows_left and time.monotonic() < deadline:
            time.sleep(0.05)
        os.kill(os.getpid(), signal.SIGTERM)

    threading.Thread(target=stop_when_done, daemon=True).start()
    assert command(sessions, "run", "credit", *options) == 0
    return importlib.import_module("orders_inbox.handlers.credit").CALLS


def crash_in_request(inbox, sessions, batch):
    """Leave the first event interrupted, and the others waiting."""
    with pytest.raises(SystemExit):
        post(inbox, sessions, batch, _Exiting())


class _Exiting:
    def __contains__(self, message):
        raise SystemExit


def _tenant_options(sessions):
    """Bind the tenant's sessions, and return the options with which a command uses them."""
    TENANT_SESSIONS.configure(bind=sessions.kw["bind"])
    return "--sessions", f"{__name__}:TENANT_SESSIONS"


def post_with_tenant(inbox, sessions, batch, failing=()):
    return post(inbox, sessionmaker(sessions.kw["bind"], info={"tenant": "north"}), batch, failing)


def work_without_tenant(inbox, sessions):
    command(sessions, "run", "credit", "--until-empty")


def replay_as_tenant(inbox, sessions):
    code = command(sessions, "dead-letters", "replay", "--all", *_tenant_options(sessions))
    return code, importlib.import_module("orders_inbox.handlers.credit").CALLS


def work_as_tenant(inbox, sessions):
    return work(inbox, sessions, 0, *_tenant_options(sessions))


def post_as_tenant(inbox, sessions, tenant, event_id):
    """Post an event to a tenant's URL, and return the status."""
    import flask

    transport = importlib.import_module("orders_inbox.transport")
    routes = transport.webhooks(sessions, verify=lambda request, secrets: True, secrets_of=lambda tenant: ["secret"])
    app = flask.Flask(__name__)
    app.register_blueprint(routes, url_prefix="/hooks/<tenant>")
    return app.test_client().post(f"/hooks/{tenant}/credit", json={"id": event_id}).status_code


def work_for_tenants(inbox, sessions):
    """Run the worker until no request is left. Return the tenant and the id of each event that was applied."""
    return sorted((message.tenant, message.id) for message in work(inbox, sessions, 0))
