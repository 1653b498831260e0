"""A worker reports each delivery once, wherever it failed."""

import logging
from importlib import import_module

from sqlalchemy.orm import sessionmaker

from tests.support.databases import database
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
consumers: {credit: {batch: each}}
broker: {kind: rabbitmq, client: pika}
telemetry: true
"""


def test_unreadable_messages_and_batch_failures_are_reported_once(tmp_path, monkeypatch, caplog):
    package = generated(SPEC)
    deliveries = import_module(f"{package.__name__}.deliveries")
    handlers = import_module(f"{package.__name__}.handlers.credit")
    monkeypatch.setattr(handlers, "handle", lambda session, message: message["note"])
    bodies = {"valid": b'{"note": null}', "fails": b"{}", "unreadable": b"{", None: b"{}"}
    batch = [package.decoding.Delivery(body, {"message_id": name}) for name, body in bodies.items()]
    with database("sqlite", package, tmp_path) as engine:
        caplog.set_level(logging.INFO)
        list(deliveries.handle_all(sessionmaker(engine), "credit", batch))
    records = [record for record in caplog.records if record.name.endswith(".telemetry")]
    reported = [(record.key and record.key["message_id"], record.outcome) for record in records]
    assert reported == [("valid", "processed"), ("fails", "failed"), ("unreadable", "failed"), (None, "failed")]
