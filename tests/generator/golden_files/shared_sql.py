"""SQL that differs only in names is stored once, and an index links to that file.

The names are the inbox's, the revision's id, and those that distinguish MariaDB from MySQL.
Paths are relative to tests/snapshots/. *Links* map the path of each omitted file to the path of the stored one.
"""

import re
from collections.abc import Mapping

INDEX = "shared-sql.md"
INDEX_HEADER = """\
# Shared SQL

Each file on the left equals the stored file on the right, except for the inbox's name and the revision id.
MariaDB and MySQL also differ in their names, versions and collations. `pytest --update-golden` generates this page.

| Example's file | Stored file |
|---|---|
"""
INDEX_ROW = re.compile(r"^\| `(.+)` \| \[.+\]\((.+)\) \|$", re.MULTILINE)
REVISION_ID = re.compile(r"/\d{4}_([0-9a-f]{12})_")
PRODUCT_NAMES = {
    "mariadb": ("MariaDB 10.6", "MariaDB", "utf8mb4_nopad_bin", "ascii_nopad_bin"),
    "mysql": ("MySQL 8.0.17", "MySQL", "utf8mb4_0900_bin", "ascii_bin"),
}


def without_names(path: str, sql: str) -> str:
    """Replace the inbox's name and the revision id with placeholders. Both come from `path`, so a wrong one remains."""
    inbox = "orders" if path.startswith("changes/") else path.partition("/")[0]
    # The context matters, because some examples are named after ordinary words, such as `schema`.
    sql = re.sub(rf"(?:(?<=inbox )|(?<=purge_)|(?<=rules of )){inbox}\b|{inbox}(?=_|\.yaml| inbox)", "<INBOX>", sql)
    if revision := REVISION_ID.search(path):
        sql = sql.replace(revision[1], "<REVISION>")
    return sql


def comparable(path: str, sql: str) -> str:
    """Also replace the names of the product in `path`. One of the other product remains, and so is a difference."""
    sql = without_names(path, sql)
    for product, names in PRODUCT_NAMES.items():
        if f"/{product}/" in path:
            for number, name in enumerate(names):
                sql = sql.replace(name, f"<NAME {number}>")
    return sql


def find_links(files: Mapping[str, str]) -> dict[str, str]:
    """Link each repeated SQL file to the first one that has its content."""
    first_paths: dict[str, str] = {}
    links = {}
    for path, text in files.items():
        if path.endswith(".sql"):
            first = first_paths.setdefault(comparable(path, text), path)
            if first != path:
                links[path] = first
    return links


def render_index(links: Mapping[str, str]) -> str:
    return INDEX_HEADER + "".join(f"| `{path}` | [{stored}]({stored}) |\n" for path, stored in sorted(links.items()))


def parse_index(text: str) -> dict[str, str]:
    return dict(INDEX_ROW.findall(text))
