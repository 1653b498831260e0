"""Build packages and bodies whose messages are in nested lists."""

import json

from tests.runtime.decoding.support import KAFKA, Package
from tests.support.generated import Change, package_sources

EVERY = "body.entry.*.changes.*.messages"
TABLE = "dead_letters: {max_failures: 1}\n"
HANDLER = """
received = []
failing = set()

def handle(session, message):
    if message.id in failing:
        raise ValueError("failed")
    received.append(message)
"""
OUTER_FIELDS = """
    account: {type: string, from: whole_body.account}
    page: {type: int, from: whole_body.entry.*.page}
    contact: {type: "string?", from: whole_body.entry.*.changes.*.contacts.0.name}
"""


def package_for(each, lines=TABLE, *, optional=False, fields="", key="body.id"):
    spec = f"""{KAFKA}{lines}
key: {{part: string(50), event_id: string(50)}}
producer:
  each: {each}
  each_optional: {json.dumps(optional)}
  key: {{part: {key}, event_id: body.id}}
messages:
  Sent:
    id: string{fields}
consumers: {{chat: {{handles: Sent}}}}
"""
    return Package(spec, changes=(Change("handlers/chat", package_sources(spec)["handlers/chat.py"], HANDLER),))


def change(*ids, **fields):
    return {"messages": [{"id": name} for name in ids], **fields}


def body_of(*entries, **fields):
    return {"entry": [{"page": page, "changes": changes} for page, changes in enumerate(entries)], **fields}
