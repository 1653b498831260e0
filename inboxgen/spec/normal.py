"""Converts an inbox to and from its normal form, the sorted `key=value` lines stored in the lock file.

Values are JSON. Defaults are omitted so that adding a model field does not change existing lock files.
"""

import json
from dataclasses import asdict, fields
from functools import cache, lru_cache
from typing import Any

from pydantic import TypeAdapter

from inboxgen.model import Inbox
from inboxgen.model.history import History

_COLLECTIONS = {"consumer": "consumers", "message": "messages"}
_MESSAGE_REFERENCES = {"handles", "result", "tombstone_message"}
_NOT_FROM_SPEC = {"history", "missing_upgrades", "legacy_behaviors"}
_FLATTENED_SECTIONS = ("fallback", "layout", "migrations", "retention", "table", "transport")


def normal_form(inbox: Inbox) -> tuple[str, ...]:
    """Serialize an inbox with one `key=value` line per option, key column, message and consumer."""
    data: dict[str, Any] = _adapter().dump_python(inbox, mode="json", exclude_defaults=True, exclude=_NOT_FROM_SPEC)
    lines: dict[str, Any] = {}
    for number, column in enumerate(data.pop("key"), 1):
        lines[f"key.{number:02}"] = column
    for consumer in data["consumers"]:
        for role in _MESSAGE_REFERENCES & consumer.keys():
            consumer[role] = consumer[role]["name"]
        for route in consumer.get("routes", ()):
            route["message"] = route["message"]["name"]
        if "listed_messages" in consumer:
            consumer["listed_messages"] = [message["name"] for message in consumer["listed_messages"]]
    for prefix, collection in _COLLECTIONS.items():
        for item in data.pop(collection):
            lines[f"{prefix}.{item.pop('name')}"] = item
    for section in _FLATTENED_SECTIONS:
        for name, value in data.pop(section, {}).items():
            lines[f"{section}.{name}"] = value
    lines.update(data)
    return tuple(sorted(f"{key}={_json(value)}" for key, value in lines.items()))


@cache  # Building the adapter costs more than using it.
def _adapter() -> TypeAdapter[Inbox]:
    return TypeAdapter(Inbox)


def _json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, sort_keys=True, separators=(",", ":"))


@lru_cache  # One run parses the same lock file several times.
def from_normal_form(lines: tuple[str, ...]) -> Inbox:
    """Rebuild an inbox from its normal form. Raise ValueError if the lines are invalid."""
    data: dict[str, Any] = {"key": [], "consumers": [], "messages": [], "migrations": {}}
    # Sort by name, as `load` does. As whole lines, `credit2=` would precede `credit=`.
    for name, _, text in sorted(line.partition("=") for line in lines):
        value = json.loads(text)
        section, _, rest = name.partition(".")
        if section in _COLLECTIONS:
            data[_COLLECTIONS[section]].append({**value, "name": rest})
        elif section == "key":
            data["key"].append(value)
        elif section in _FLATTENED_SECTIONS:
            data.setdefault(section, {})[rest] = value
        else:
            data[name] = value
    unknown = data.keys() - {field.name for field in fields(Inbox)}
    if unknown:
        raise ValueError(f"settings unknown to this version of inboxgen: {', '.join(sorted(unknown))}")
    messages = {message["name"]: message for message in data["messages"]}
    for consumer in data["consumers"]:
        for role in _MESSAGE_REFERENCES & consumer.keys():
            consumer[role] = messages.get(consumer[role])
        for route in consumer.get("routes", ()):
            route["message"] = messages.get(route["message"])
        consumer["listed_messages"] = [messages.get(name) for name in consumer.get("listed_messages", ())]
    return _adapter().validate_python(data)


def format_history(history: History) -> tuple[str, ...]:
    """Serialize a history with one `key=value` line per item."""
    return tuple(f"{name}={_json(item)}" for name, items in asdict(history).items() for item in items)


@lru_cache
def parse_history(lines: tuple[str, ...]) -> History:
    """Parse the output of `format_history`. Raise ValueError if the lines are invalid."""
    data: dict[str, list[Any]] = {field.name: [] for field in fields(History)}
    for line in lines:
        name, _, text = line.partition("=")
        if name not in data:
            raise ValueError(f"history unknown to this version of inboxgen: {name}")
        data[name].append(json.loads(text))
    return TypeAdapter(History).validate_python(data)
