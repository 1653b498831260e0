"""One instance of a consumer. It imports a generated package, so it runs in a process of its own."""

import sys
from importlib import import_module
from uuid import UUID

from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker


def deliver(root, url, messages):
    """Deliver messages written as "column=value,...", and return the name of each outcome or error."""
    sys.path[:0] = [str(root), str(root / "src")]
    package = import_module("orders_inbox")
    import_module("orders_inbox.handlers.credit").handle = lambda session, message: None
    sessions = sessionmaker(create_engine(url))
    results = []
    for message in messages:
        values = dict(part.split("=") for part in message.split(","))
        if values.get("tenant", "").startswith("#"):
            values["tenant"] = UUID(int=int(values["tenant"][1:]))
        try:
            key = package.MessageKey(**values)
            handled = package.consume_credit(sessions, key, {})
            results.append(handled.outcome.name)
        except Exception as error:
            results.append(type(error).__name__)
    return results
