"""Read the explanations.

Each topic has a file in explanations/. Each diagnostic code has a section, `## CODE: title`, in its group's file in
explanations/codes/. The text is printed as it is, so a link to the manual has the page's path in the repository.
"""

import re
from functools import cache
from importlib.resources import files
from importlib.resources.abc import Traversable

_EXPLANATIONS = files("inboxgen.diagnostics") / "explanations"
_CODE_SECTION = re.compile(r"^#(# ([A-Z]\d+): .*?\n)(?=\n## |\Z)", re.MULTILINE | re.DOTALL)


def _read(folder: Traversable) -> dict[str, str]:
    pages = sorted((page for page in folder.iterdir() if page.name.endswith(".md")), key=lambda page: page.name)
    return {page.name.removesuffix(".md"): page.read_text(encoding="utf-8") for page in pages}


def code_groups() -> list[str]:
    """Return the text of each group of diagnostic codes: a heading, and a section for each code."""
    return list(_read(_EXPLANATIONS / "codes").values())


@cache
def _pages() -> dict[str, str]:
    pages = {code: text for group in code_groups() for text, code in _CODE_SECTION.findall(group)}
    return pages | _read(_EXPLANATIONS)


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
