"""Finds the settings that a rejected key or value was meant to be."""

from __future__ import annotations

import re
from collections.abc import Container
from typing import Any

from inboxgen.dialects.drivers import DRIVERS
from inboxgen.model import Api
from inboxgen.spec.hints.key import has_column_attributes, is_one_column, rewrite_column, rewrite_key
from inboxgen.spec.hints.rewriting import Rewrite, likely_choice, likely_setting, reshape, rewrite
from inboxgen.spec.slots import Slot, slot_at, top_level
from inboxgen.spec.spelling.table import fold

# The choices of these settings mean nothing else, so they identify the setting under any key: `mode: async`.
_KNOWN_BY_VALUE = ("dialects", "uniqueness", "api", "transaction")
_CONSTRAINT_NAME = re.compile(r"(?i)(ix|idx|ux|uq|ak)_\w+")
_TRUE_WORDS = ("true", "yes", "on")
_FALSE_WORDS = ("false", "no", "off")


def has_wrong_structure(value: Any, slot: Slot) -> bool:
    """Return whether an invalid value must be rewritten as a whole, so that errors in its parts would mislead."""
    if slot.path == ("key",) and isinstance(value, dict):
        return is_one_column(value) or _columns_label(value) is not None
    if slot.path == ("key", "*") and isinstance(value, dict):
        return has_column_attributes(value)
    if slot.path == ("dialects",):
        return _rewrite_url_schemes(value) is not None
    return reshape(value, slot) is not value


def rewrite_value(name: str, value: Any, slot: Slot, messages: Container[str]) -> Rewrite | None:
    """Return what to write for a value of the known key `name`, if its meaning can be recognized."""
    if slot.path == ("key",):
        return _rewrite_key_section(value, messages)
    if slot.path in (("key", "*"), ("key", "*", "type")):
        return rewrite_column(name, value)
    if slot.path == ("dialects",) and (schemes := _rewrite_url_schemes(value)):
        return schemes
    if slot.path == ("uniqueness",) and isinstance(value, list) and not any(map(setting_with_choice, value)):
        return rewrite_key(value)
    if slot.path == ("migrations",) and isinstance(value, str) and "/" in value:
        return Rewrite({name: {"alembic": value}})
    rewritten = rewrite(value, slot, messages)
    if slot.path == ("consumers",) and isinstance(rewritten, dict):
        return _without_unknown_options(rewritten)
    if not slot.accepts(rewritten):
        return _flatten(name, value, messages) if len(slot.path) == 1 and not (slot.keys or slot.entries) else None
    if slot.path == ("package",) and "." in rewritten and all(map(str.isidentifier, rewritten.split("."))):
        return Rewrite({"package": rewritten.replace(".", "/"), "import_name": rewritten})
    if slot.path == ("package",):
        return Rewrite({"package": rewritten.removeprefix("./").rstrip("/")})
    return Rewrite({name: rewritten})


def rewrite_setting(written: str, value: Any, section: Slot, messages: Container[str]) -> Rewrite | None:
    """Return what to write for an unknown key of a section, if its meaning can be recognized."""
    name, value = likely_setting(written, value, section)
    if section is not top_level():
        return rewrite_value(name, value, section.keys[name], messages) if name else None
    if switch := _rewrite_switch(written, name, value):
        return switch
    # A name such as `service: sync` is the author's own, but `unique: index` is not a column.
    if name in (None, "key") and (by_value := setting_with_choice(value)):
        return by_value
    if name is None:
        return _flatten(written, value, messages)
    if name == "key" and fold(written).endswith(("type", "messageid")):  # `id_type: ulid` does not name a column.
        value = {"message_id": value}
    found = rewrite_value(name, value, slot_at(("table", "schema") if name == "schema" else (name,)), messages)
    if found and name == "key" and (uniqueness := setting_with_choice(written)):  # `alternate_key: [event_id]`
        if _CONSTRAINT_NAME.fullmatch(str(value)):
            found = Rewrite({"names": {"dedup_key": value}})
        return found.plus(uniqueness)
    return found


def setting_with_choice(value: Any) -> Rewrite | None:
    """Return the top-level setting that has `value` among its choices, if any."""
    for name in _KNOWN_BY_VALUE:
        slot = slot_at((name,))
        values = value if isinstance(value, list) and slot.items else [value]
        choices = [likely_choice(item, slot.items or slot) for item in values]
        if choices and all(choices):
            return Rewrite({name: choices if slot.items else choices[0]})
    return None


def _without_unknown_options(consumers: dict[str, Any]) -> Rewrite | None:
    """Keep the author's consumers, even if they have an option such as `topic`."""
    if not all(isinstance(options, dict) for options in consumers.values()):
        return None
    known = slot_at(("consumers", "*")).keys
    unknown = sorted({key for options in consumers.values() for key in options if key not in known})
    kept = {name: {key: options[key] for key in options if key in known} for name, options in consumers.items()}
    if not slot_at(("consumers",)).accepts(kept):
        return None
    return Rewrite({"consumers": kept}, tuple(map(_left_out, unknown)))


def _left_out(name: str) -> str:
    return f"that leaves out `{name}`, so look it up in docs/reference/spec.md"


def _rewrite_switch(written: str, name: str | None, value: Any) -> Rewrite | None:
    """Rewrite a choice that is written as a key: `alternate_key: true`."""
    word = str(value).lower()
    if name == "api" and word in _TRUE_WORDS + _FALSE_WORDS:
        return Rewrite({"api": "async" if word in _TRUE_WORDS else "sync"})
    if fold(written) == "sync" and word in _FALSE_WORDS:
        return Rewrite({"api": "async"})
    if word not in _TRUE_WORDS:
        return None
    return Rewrite({"runtime": "none"}) if fold(written) == "standalone" else setting_with_choice(written)


def _rewrite_url_schemes(value: Any) -> Rewrite | None:
    """Rewrite dialects such as `postgresql+asyncpg`, whose driver shows that the code must be async."""
    schemes = [str(item).partition(":")[0].partition("+") for item in (value if isinstance(value, list) else [value])]
    drivers = [driver for driver in DRIVERS.values() if any(driver.sqlalchemy == name for _, _, name in schemes)]
    found = setting_with_choice([dialect for dialect, _, _ in schemes]) if drivers else None
    if found and any(Api.SYNC not in driver.apis for driver in drivers):
        return found.plus(Rewrite({"api": "async"}))
    return found


def _columns_label(key: dict[str, Any]) -> str | None:
    """Return the name of the entry that holds the columns, as in `key: {columns: [...]}`."""
    labels = (name for name in key if fold(name) in ("columns", "fields"))
    return next((name for name in labels if not slot_at(("key", name)).accepts(key[name])), None)


def _rewrite_key_section(value: Any, messages: Container[str]) -> Rewrite | None:
    label = _columns_label(value) if isinstance(value, dict) else None
    if label is None:
        return rewrite_key(value)
    key = rewrite_key(value[label])
    others = {name: entry for name, entry in value.items() if name != label}
    if key and isinstance(others.get("name"), str):
        key = key.plus(Rewrite({"names": {"dedup_key": others.pop("name")}}))
    return key and key.plus(_move_to_top_level("key", others, messages))


def _flatten(parent: str, value: Any, messages: Container[str]) -> Rewrite | None:
    """Rewrite a section that the spec format does not have: `database: {dialect: sqlite, table: seen}`."""
    if not isinstance(value, dict):
        return None
    found = _move_to_top_level(parent, value, messages)
    # What is left out may be a column too, and a key without it would drop messages.
    may_lack_column = "key" in found.settings and any(_left_out(name) in found.notes for name in value)
    return found if found.settings and not may_lack_column else None


def _move_to_top_level(parent: str, section: dict[str, Any], messages: Container[str]) -> Rewrite:
    result = Rewrite({})
    for written, value in section.items():
        found = rewrite_setting(written, value, top_level(), messages)
        names_something_else = found and "inbox" in found.settings and parent != "inbox"
        if not found or names_something_else or found.settings.keys() & result.settings.keys():
            found = Rewrite({}, (_left_out(written),))
        result = result.plus(found)
    return result
