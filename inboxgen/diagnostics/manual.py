"""Read the manual. A page's name is its path in the repository, such as docs/side-effects.md."""

import posixpath
import re
from pathlib import Path

CONTENTS = "docs/README.md"

_PACKAGE = Path(__file__).parents[1]
# Only the wheel has the manual inside the package. In a checkout it is next to it.
_ROOT = _PACKAGE / "manual" if (_PACKAGE / "manual").is_dir() else _PACKAGE.parent
# pyproject.toml puts the same files in the wheel.
_PAGE_PATTERNS = ("docs/**/*.md", "ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md")

# Code can look like a heading or a link. These patterns match it first, with no group, so that it can be skipped.
_CODE_BLOCK = r"^ *```(?s:.*?)^ *```"
_HEADING = re.compile(rf"{_CODE_BLOCK}|^(?P<level>#+) (?P<title>.+)", re.MULTILINE)
_LOCAL_LINK = re.compile(rf"{_CODE_BLOCK}|`[^`]*`|\]\((?!https?:)(?P<target>[^)]+)\)", re.MULTILINE)


def pages() -> list[str]:
    """Return the sorted names of the pages."""
    return sorted(path.relative_to(_ROOT).as_posix() for pattern in _PAGE_PATTERNS for path in _ROOT.glob(pattern))


def read(page: str) -> str:
    """Return one of `pages()`, with each link's relative path replaced by the name of its target."""

    def with_full_path(link: re.Match[str]) -> str:
        if not link["target"]:
            return link[0]
        path, separator, anchor = link["target"].partition("#")
        target = posixpath.normpath(posixpath.join(posixpath.dirname(page), path)) if path else page
        return f"]({target}{separator}{anchor})"

    return _LOCAL_LINK.sub(with_full_path, (_ROOT / page).read_text(encoding="utf-8"))


def sections(text: str) -> dict[str, str]:
    """Return each section with its subsections, by the anchor that GitHub derives from its heading."""
    headings = [heading for heading in _HEADING.finditer(text) if heading["level"]]
    by_anchor: dict[str, str] = {}
    for index, heading in enumerate(headings):
        ends = (later.start() for later in headings[index + 1 :] if len(later["level"]) <= len(heading["level"]))
        section = text[heading.start() : next(ends, len(text))]
        anchor = re.sub(r"[^\w -]", "", heading["title"]).lower().replace(" ", "-")
        by_anchor.setdefault(anchor, f"{section.rstrip()}\n")
    return by_anchor
