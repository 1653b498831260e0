"""Translates one choice, type or duration."""

import re
from collections.abc import Container
from typing import Any

from inboxgen.model import FIELD_TYPES, KEY_KINDS
from inboxgen.spec.formats import DURATION, EXTRA_TYPE, FIELD_TYPE, FOREVER, KEY_TYPE, LIFETIME
from inboxgen.spec.slots import Slot
from inboxgen.spec.spelling.table import CHOICES, TYPES, UNITS, accepted

_COUNT_AND_UNIT = re.compile(r"([0-9]{1,6}) ?([A-Za-z]+)")

# This limits the recursion and the backtracking in a type such as `list[list[...]]`.
_MAX_LENGTH = 200
_MODULE = re.compile(r"\b(?:typing|uuid|decimal|datetime|System)\.")
_ARGUMENTS = re.compile(r"(.+?) ?\((.+)\)")
_OPTIONAL = re.compile(r"(?i)(?:optional|nullable)[\[<](.+)[\]>]|(.+)\| ?(?:none|null)|none ?\|(.+)|(.+)\?")
_LIST = re.compile(r"(?i)(?:list|sequence|array|ilist|ienumerable)[\[<](.+)[\]>]|(.+)\[\]")
_DICTIONARY = re.compile(r"(?i)(?:dict|mapping|dictionary)[\[<]str(?:ing)?, ?(?:any|object|str|string)[\]>]")


def respell(text: str, slot: Slot, messages: Container[str]) -> Any:
    """Return our spelling of `text`, or `text` itself if it is valid or has no certain meaning."""
    if len(text) > _MAX_LENGTH or slot.path == ("key",):  # `key: message_id` names a column, not the preset.
        return text
    if choice := accepted(text, slot.choices, CHOICES.get(slot.path, {})):
        return choice
    if slot.format is FIELD_TYPE:
        field_type = _field_type(text, messages)
        return field_type if field_type != text and slot.accepts(field_type) else text
    if slot.format in (KEY_TYPE, EXTRA_TYPE):
        respelled = _column_type(text)
    elif slot.format in (DURATION, LIFETIME):
        respelled = _duration(text)
    elif slot.items and (slot.choices or not slot.takes_text):
        return _single_item(text, slot.items)
    else:
        return text
    return respelled if slot.format and re.match(slot.format.pattern, respelled) else text


def _column_type(text: str) -> str:
    """Return a key's type with our name for it. The result is invalid if, for example, it lacks a length."""
    word, length = _split_arguments(_MODULE.sub("", text))
    name = accepted(word, (*map(str, KEY_KINDS), *FIELD_TYPES), TYPES) or word
    name = {"int": "bigint", "text": "string"}.get(name, name)
    return f"{name}({length})" if length else name


def _single_item(text: str, slot: Slot) -> str | list[str]:
    item = respell(text, slot, ())
    may_be_several = re.search(r"^-|[,\s]", item)
    return text if may_be_several else [item]


def _duration(text: str) -> str:
    if text.lower() == FOREVER:
        return FOREVER
    found = _COUNT_AND_UNIT.fullmatch(text)
    if not found or found[2] in ("m", "M"):  # The author may mean months.
        return text
    return found[1] + (accepted(found[2], UNITS, UNITS) or found[2])


def _field_type(text: str, messages: Container[str]) -> Any:
    if text in FIELD_TYPES or (text[:1].isupper() and text in messages):
        return text
    text = _MODULE.sub("", text)
    if found := _OPTIONAL.fullmatch(text):
        inner = _field_type(_inner_type(found), messages)
        return f"{inner}?" if isinstance(inner, str) else {"type": inner, "optional": True}
    word, arguments = _split_arguments(text)
    name = accepted(word, FIELD_TYPES, TYPES)
    if name in ("string", "bytes") and re.fullmatch("(?i)[0-9]+|max", arguments):
        return name  # A field is not a column, so it has no length.
    if name:
        return f"{name}({arguments})" if arguments else name
    if found := _LIST.fullmatch(text):
        return [_field_type(_inner_type(found), messages)]
    return "json" if _DICTIONARY.fullmatch(text) else text


def _inner_type(found: re.Match[str]) -> str:
    return "".join(found.groups(default="")).strip()


def _split_arguments(text: str) -> tuple[str, str]:
    found = _ARGUMENTS.fullmatch(text) if len(text) <= _MAX_LENGTH else None
    return (found[1], found[2].strip()) if found else (text, "")
