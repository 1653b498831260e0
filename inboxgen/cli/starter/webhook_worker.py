"""Give a first spec a webhook worker, if its provider needs one."""

import re
from collections.abc import Iterable

from inboxgen.model import Dialect, Inbox
from inboxgen.model.presets import PRODUCER_PRESETS
from inboxgen.spec.report import Report
from inboxgen.spec.source import parse

WORKER = "worker: true"
_CLIENT = re.compile(r"""^( *).*\bclient["']? *: *["']?\w+["']?(.*)$""", re.MULTILINE)


def needs_worker(preset: str, dialects: Iterable[str]) -> bool:
    """Return whether a new inbox should have a worker. On SQLite, a handler would block the route even so."""
    has_server = any(dialect != Dialect.SQLITE for dialect in dialects)
    return has_server and preset in PRODUCER_PRESETS and PRODUCER_PRESETS[preset].needs_worker


def with_worker(text: str, inbox: Inbox) -> str:
    """Return the spec's text with `broker.worker`, or an empty string if it needs none or has made its own choice."""
    # With a schema for each tenant, every tenant would need a worker of its own.
    if not (inbox.is_webhook and inbox.producer) or inbox.table.per_tenant:
        return ""
    spec = _parsed(text)
    broker = spec.get("broker")
    if not (needs_worker(inbox.producer.preset, inbox.dialects) and isinstance(broker, dict)) or "worker" in broker:
        return ""
    wanted = spec | {"broker": broker | {"worker": True}}
    return next((variant for variant in _insertions(text) if _parsed(variant) == wanted), "")


def _insertions(text: str) -> Iterable[str]:
    """Yield the text with the setting after `client`, as a flow mapping and as a block mapping would need it."""
    for client in _CLIENT.finditer(text):
        yield f"{text[: client.start(2)]}, {WORKER}{text[client.start(2) :]}"
        yield f"{text[: client.end()]}\n{client[1]}{WORKER}{text[client.end() :]}"


def _parsed(text: str) -> dict[str, object]:
    return parse(text, Report("", text.split("\n"))) or {}
