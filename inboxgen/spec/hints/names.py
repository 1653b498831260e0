"""Finds the setting that is nearest to an unknown name."""

from collections.abc import Iterable

from inboxgen.spec.hints.typos import misspelled
from inboxgen.spec.report import Loc, Report
from inboxgen.spec.slots import slot_at, top_level
from inboxgen.spec.spelling.table import KEYS, Vocabulary, Words, accepted, fold, suggested

# These words have the subject of a top-level setting, but their value can mean something else, as in `cleanup: 1h`.
_RELATED: Vocabulary = {
    "uniqueness": Words(suggested="alternate_key use_alternate_key unique unique_index unique_constraint"),
    "retention": Words(suggested="retention_days ttl_days cleanup purge"),
    "migrations": Words(suggested="alembic"),
    "runtime": Words(suggested="standalone"),
    "api": Words(suggested="sync"),
}


def nearest_setting(loc: Loc) -> Loc | None:
    """Return the path of the setting that an unknown key may stand for."""
    parent, written = loc[:-1], str(loc[-1])
    related = None if parent else suggested(written, _RELATED)
    name = synonym_of(loc) or related or _typo_of(loc)
    if name == "schema" and not parent:
        return ("table", name)
    return (*parent, name) if name else None


def synonym_of(loc: Loc) -> str | None:
    """Return the setting of the same section that the table of spellings has for a key."""
    section, written = slot_at(loc[:-1]), str(loc[-1])
    vocabulary = KEYS.get(section.path, {})
    return accepted(written, section.keys, vocabulary) or suggested(written, vocabulary)


def is_mere_typo(loc: Loc) -> bool:
    """Return whether an unknown key only misspells a setting. A word near `key`, such as `pkey`, can mean more."""
    name = _typo_of(loc)
    is_dedup_key = name == "key" and len(loc) == 1
    return name is not None and not is_dedup_key and synonym_of(loc) in (None, name)


def _typo_of(loc: Loc) -> str | None:
    """Return the setting of the same section that a key misspells."""
    written = fold(str(loc[-1]))
    # `message_id` is near `messages`, and `handler` near `handles`, but they are words with their own meaning.
    if written.endswith("id") or written == "handler":
        return None
    return misspelled(written, slot_at(loc[:-1]).keys)


def is_wrapper(name: str, report: Report) -> bool:
    """Return whether a top-level mapping holds settings that belong at the top level."""
    inside = report.children(name)
    if not inside or name in top_level().keys:
        return bool(inside) and name == "inbox"
    outside = (other for other in report.children() if other != name)
    return _has_required_list(inside) and not _has_required_list(outside)


def _has_required_list(names: Iterable[str]) -> bool:
    return any(synonym_of((name,)) in ("dialects", "consumers") for name in names)
