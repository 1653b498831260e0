"""MkDocs hooks that add the pages in the repository's root to the site.

The Markdown keeps the links that work in the repository. On the site, those pages are next to the ones in docs/.
"""

import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).parents[1]
ROOT_PAGES = ("CHANGELOG.md", "CONTRIBUTING.md")
TABLE_ROW = re.compile(r"^\|.*", re.MULTILINE)
EXAMPLE_LINK = re.compile(r"\[([^\]]+)\]\((?:\.\./)+(examples/[^)]+)\)")
STEP_OUT_OF_DOCS = re.compile(rf"\.\./(?={'|'.join(map(re.escape, ROOT_PAGES))})")


def on_files(files: Files, *, config: MkDocsConfig) -> Files:
    for name in ROOT_PAGES:
        files.append(File(name, str(ROOT), config.site_dir, config.use_directory_urls))
    return files


def on_page_markdown(markdown: str, *, page: Page, **_: object) -> str:
    # In a table, GitHub needs "\|" inside code, where MkDocs would show the backslash.
    markdown = TABLE_ROW.sub(lambda row: row[0].replace(r"\|", "|"), markdown)
    markdown = EXAMPLE_LINK.sub(_as_path, markdown)
    if page.file.src_uri in ROOT_PAGES:
        return markdown.replace("](docs/", "](")
    return STEP_OUT_OF_DOCS.sub("", markdown)


def _as_path(link: re.Match[str]) -> str:
    """Name an example's path instead of linking to it, because the site does not include the examples."""
    text, path = link.groups()
    return text if path in text else f"{text} (`{path}`)"
