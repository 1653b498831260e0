"""Name the fields of a standalone package that Pydantic does not find in the JSON."""

from __future__ import annotations

import keyword
from collections.abc import Iterator

from inboxgen.diagnostics.report import printable
from inboxgen.model import Inbox
from inboxgen.repository.plan.planner import Plan


def json_names_warning(inbox: Inbox, plan: Plan) -> str:
    """Return a warning for the fields that this run adds, or an empty string."""
    known = set(_renamed_fields(plan.previous)) if plan.previous else set()
    listed = "".join(f"  - {printable(field)}\n" for field in _renamed_fields(inbox) if field not in known)
    if not listed:
        return ""
    return (
        "warning: in a standalone package, Pydantic reads these fields only by their Python names, "
        f"so an optional one can be None although it was sent:\n{listed}"
        "  fix: name the field exactly as the JSON does, as in `couponCode`. For a keyword or a path, "
        "use your own Pydantic model: see `inboxgen explain docs/typed-messages.md`\n"
    )


def _renamed_fields(inbox: Inbox) -> Iterator[str]:
    """Describe each field whose name in the JSON only the runtime's decoder would know."""
    if not inbox.standalone:
        return
    for message in inbox.messages:
        for field in message.fields:
            word = field.name.removesuffix("_")
            if field.source not in ("", field.name):
                yield f"{message.name}.{field.name}: `from: {field.source}` is ignored"
            elif not field.source and keyword.iskeyword(word):
                yield f"{message.name}.{field.name}: `{word}` is a Python keyword"
