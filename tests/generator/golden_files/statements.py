"""Most examples execute the same statements, so each distinct one is stored once for each dialect."""

import textwrap
from collections import defaultdict
from collections.abc import Mapping
from pathlib import PurePosixPath

from tests.generator.golden_files.shared_sql import without_names

FOLDER = "statements"
FILE_NAME = "statements.sql"
HEADER = """\
-- Each distinct statement of the examples' statements.sql, with its comment. <INBOX> stands for the inbox's name.
-- `pytest --update-golden` generates this file.
"""


def render_statements(files: Mapping[str, str]) -> dict[str, str]:
    """Return the text of `<dialect>.sql` for each dialect, given the text of each `<tree>/<dialect>/statements.sql`."""
    users: dict[str, dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
    for path, text in sorted(files.items()):
        folder = PurePosixPath(path).parent
        for statement in without_names(path, text).strip().split("\n\n"):
            users[folder.name][statement].append(str(folder.parent))
    return {f"{dialect}.sql": _render_dialect(by_statement) for dialect, by_statement in users.items()}


def _render_dialect(users: Mapping[str, list[str]]) -> str:
    # The order ignores the SQL, so that an edited statement keeps its place in the diff.
    statements = sorted(users, key=lambda statement: (statement.partition("\n")[0], users[statement]))
    return "\n".join([HEADER, *(f"{_used_by(users[statement])}\n{statement}\n" for statement in statements)])


def _used_by(trees: list[str]) -> str:
    return textwrap.fill(", ".join(trees), 120, initial_indent="-- Used by: ", subsequent_indent="--   ")
