"""Collect the site's pages, which are all in one folder, and adapt their Markdown to it."""

import re
from collections.abc import Iterable
from pathlib import Path

from inboxgen.brokers.page import page as outcomes
from inboxgen.diagnostics import explain, manual

ROOT = Path(__file__).parents[1]

ERRORS_INTRODUCTION = """\
# Error codes

`inboxgen explain CODE` prints the same text. For the letters, see [diagnostic codes](docs/cli.md#diagnostic-codes)."""

# Code can look like a link or a heading. The patterns match it first, with no group, so that it can be skipped.
_CODE_BLOCK = r"^ *```(?s:.*?)^ *```"
_HEADING = re.compile(rf"{_CODE_BLOCK}|^(?P<level>#+) ", re.MULTILINE)
_TABLE_ROW = re.compile(rf"{_CODE_BLOCK}|^(?P<row>\|.*)", re.MULTILINE)
_REFERENCE = re.compile(
    rf"{_CODE_BLOCK}|`[^`]*`"
    r"|\[(?P<text>(?:`[^`]*`|[^][`])*)\]\((?P<target>[^)]+)\)"
    r"|(?<![\w/])(?P<mention>docs/[\w/-]+\.md(?:#[\w-]+)?)",
    re.MULTILINE,
)


def written() -> dict[str, str]:
    """Return the manual's pages by their names on the site."""
    return {page.removeprefix("docs/"): manual.read(page) for page in manual.pages()}


def explanations() -> dict[str, str]:
    """Return the pages with the codes and the topics of `inboxgen explain`."""
    topics = {name: explain.explain(name) for name in explain.codes() if not name.isupper()} | {"outcomes": outcomes()}
    return {
        "errors.md": _joined(ERRORS_INTRODUCTION, explain.code_groups()),
        "topics.md": _joined(
            "# Topics of inboxgen explain\n\n`inboxgen explain TOPIC` prints the same text.",
            (f"# {name}\n{text.partition('\n')[2]}" for name, text in sorted(topics.items())),
        ),
    }


def _joined(introduction: str, pages: Iterable[str]) -> str:
    """Return one page that has each of `pages` as a section."""
    sections = (_HEADING.sub(lambda match: f"#{match[0]}" if match["level"] else match[0], page) for page in pages)
    return "\n\n".join((introduction, *sections))


def navigation(generated: Iterable[str]) -> list[object]:
    """Return each page under the first heading of the contents that links to it, and then the generated pages."""
    entries: list[object] = [{"Overview": "README.md"}]
    unlisted = set(written()) - {"README.md"}
    for section in manual.read(manual.CONTENTS).split("\n## ")[1:]:
        linked = dict.fromkeys(re.findall(r"\]\((?:docs/)?([^)#]+)\)", section))
        if names := [name for name in linked if name in unlisted]:
            entries.append({section.partition("\n")[0]: names})
            unlisted.difference_update(names)
    return [*entries, {"Built-in help": list(generated)}]


def for_site(text: str) -> str:
    """Adapt a page whose links have paths in the repository, as `inboxgen explain` prints them."""
    # In a table, GitHub needs "\|" inside code, where the site would show the backslash.
    text = _TABLE_ROW.sub(lambda match: match[0].replace(r"\|", "|") if match["row"] else match[0], text)
    return _REFERENCE.sub(_link, text)


def _link(reference: re.Match[str]) -> str:
    target = reference["target"] or reference["mention"]
    if not target:
        return reference[0]
    text = reference["mention"] or reference["text"]
    path = target.partition("#")[0]
    if path and not path.startswith("docs/") and (ROOT / path).exists() and path not in manual.pages():
        # The site has no examples or source files, so it names their paths.
        return text if path in text else f"{text} (`{path}`)"
    return f"[{text}]({target.removeprefix('docs/')})"
