"""Read the explanations. Each topic has a Markdown file, and each diagnostic code a section of the manual."""

import re
from functools import cache
from importlib.resources import files

from inboxgen.diagnostics import manual

_TOPICS = files("inboxgen.diagnostics") / "explanations"
_CODE_SECTION = re.compile(r"^#(# ([A-Z]\d+): .*?\n)(?=\n## |\Z)", re.MULTILINE | re.DOTALL)


@cache
def _pages() -> dict[str, str]:
    topics = (page for page in _TOPICS.iterdir() if page.name.endswith(".md"))
    pages = {code: text for text, code in _CODE_SECTION.findall(manual.read("docs/reference/errors.md"))}
    return pages | {page.name.removesuffix(".md"): page.read_text(encoding="utf-8") for page in topics}


def codes() -> tuple[str, ...]:
    """Return the sorted codes and topics that have a page."""
    return tuple(sorted(_pages()))


def title(code: str) -> str:
    """Return the heading of a page, without its code."""
    heading = explain(code).partition("\n")[0].removeprefix("# ")
    return heading.removeprefix(f"{code}: ") if code.isupper() else heading


def explain(code: str) -> str:
    """Return the page for a code or topic, ignoring case. Raises LookupError if there is none."""
    for name, text in _pages().items():
        if name.lower() == code.lower():
            return text
    raise LookupError(f"unknown diagnostic code or topic: {code}")
