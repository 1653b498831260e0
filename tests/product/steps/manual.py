"""Collect the manual's commands that downgrade, stamp, delete or apply a SQL file."""

import re

from tests.support.pages import DOCS, FENCED_BLOCK, ROOT, blocks

EXPLANATIONS = ROOT / "inboxgen/diagnostics/explanations"
RISKY_COMMAND = re.compile(
    r"""
    (?:\balembic|\bflask\ db)\ (?:\S+\ )*?(?:downgrade|stamp)\b.*
    | \bpython\ -m\ \w+\ (?:purge|[\w-]+\ drop)\b.*
    | ^(?:psql|mysql|mariadb|sqlite3|sqlcmd)\ .*
    | ^(?:rm|git\ rm|git\ clean|DELETE\ FROM|DROP\ TABLE|TRUNCATE)\ .*
    """,
    re.VERBOSE,
)


def risky_commands(markdown):
    """Return the commands in a page's code blocks and code spans, without their comments."""
    markdown = re.sub(r"(?m)^ +", "", markdown)  # A block in a list is indented.
    lines = [line for block in blocks(markdown) for line in block.text.splitlines()]
    spans = re.findall(r"`([^`]+)`", FENCED_BLOCK.sub("", markdown))
    candidates = (" ".join(text.partition(" # ")[0].split()) for text in (*lines, *spans))
    return {found[0] for text in candidates if (found := RISKY_COMMAND.search(text))}


def documented_commands():
    """Return each (page, command) of the README, the manual and `inboxgen explain`."""
    pages = (ROOT / "README.md", *DOCS.rglob("*.md"), *EXPLANATIONS.rglob("*.md"))
    return {
        (page.relative_to(EXPLANATIONS if EXPLANATIONS in page.parents else ROOT).as_posix(), command)
        for page in pages
        for command in risky_commands(page.read_text(encoding="utf-8"))
    }
