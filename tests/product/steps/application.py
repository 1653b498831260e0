"""The user's application. It is separate so that its process does not import the generator."""

import sys
from importlib import import_module

from sqlalchemy import create_engine
from sqlalchemy.exc import IntegrityError
from sqlalchemy.orm import sessionmaker

TENANT = "main"
REJECTED = "REJECTED"
HANDLER = """from sqlalchemy import text


def handle(session, message):
    session.execute(text("INSERT INTO effect VALUES ('{consumer}', :name)"), {{"name": message["name"]}})
"""


def deliver(url, release, consumers, key_fields, messages):
    """Deliver each (tenant, id) to each consumer. Return the outcomes of each message, by consumer."""
    inbox, sessions = _start(release, url)
    outcomes = []
    for tenant, message_id in messages:
        values = {"tenant": tenant, "topic": "orders", "message_id": message_id, "ref": message_id}
        key = inbox.MessageKey(**{field: values[field] for field in key_fields})
        body = {"name": f"{tenant}/{message_id}"}
        outcomes.append({name: _outcome(inbox, name, sessions, key, body) for name in consumers})
    return outcomes


def evaluate(url, release, expression):
    """Run an expression such as `orders_inbox.purge(sessions)`."""
    inbox, sessions = _start(release, url)
    eval(expression, {"orders_inbox": inbox, "sessions": sessions})


def _start(release, url):
    sys.path.insert(0, str(release))
    return import_module("orders_inbox"), sessionmaker(create_engine(url))


def _outcome(inbox, consumer, sessions, key, body):
    try:
        return getattr(inbox, f"consume_{consumer}")(sessions, key, body).outcome.name
    except (IntegrityError, inbox.RefusedWithoutMarker):
        return REJECTED
