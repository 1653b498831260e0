"""Choose the generated modules to check with tools that are too slow to read every example."""

import re
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

PACKAGE_NAME = re.compile(r"\b\w+_inbox\b")
COMMENT_OR_STRING = re.compile(r'#.*|"""[\s\S]*?"""|"(?:\\.|[^"\\\n])*"' + r"|'(?:\\.|[^'\\\n])*'")


def distinct_modules(folders: Iterable[Path]) -> list[Path]:
    """Return one of each set of Python files that differ only in their header comment."""
    return list({re.sub(rb"\A#.*\n", b"", file.read_bytes()): file for file in _modules(folders)}.values())


def covering_modules(folders: Iterable[Path]) -> list[Path]:
    """Return enough variants of each module to include all its lines of code."""
    variants = defaultdict(dict)
    seen = set()
    for file in _modules(folders):
        name = "revision" if file.parent.name == "versions" else PACKAGE_NAME.sub("package", file.name)
        source = file.read_text(encoding="utf-8")
        if (name, source) not in seen:  # Most files are identical copies of the runtime.
            seen.add((name, source))
            variants[name][file] = _code_lines(source)
    return [file for lines in variants.values() for file in _cover(lines)]


def _modules(folders: Iterable[Path]) -> list[Path]:
    return sorted(file for folder in folders for file in folder.rglob("*.py"))


def _code_lines(source: str) -> set[str]:
    """Return the lines without comments, strings and the package's name, which differ in every example."""
    code = COMMENT_OR_STRING.sub("", source)
    return set(PACKAGE_NAME.sub("package", code).splitlines())


def _cover(lines: dict[Path, set[str]]) -> Iterable[Path]:
    uncovered = set().union(*lines.values())
    while uncovered:
        best = max(lines, key=lambda file: len(lines[file] & uncovered))
        uncovered -= lines[best]
        yield best
