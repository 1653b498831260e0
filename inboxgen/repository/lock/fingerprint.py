"""Detect edits to generated files while ignoring formatting.

A fingerprint has up to three parts: `<text hash>/<code hash>/<comment hash>`. Python files have all three, SQL files
the first two, and other files only the first. Lock files of earlier versions have no comment hashes. The text hash
is compared first, because it needs no parsing.

Fingerprints are stored in lock files, so the normalized forms must not change.
"""

import ast
import hashlib
import re
from collections.abc import Iterable, Iterator
from enum import Enum, auto
from functools import lru_cache

from inboxgen.repository.lock.comments import normalized_comments
from inboxgen.repository.syntax import parse_module

FINGERPRINT = re.compile(r"[0-9a-f]{64}(/[0-9a-f]{16}){0,2}")


class Comments(Enum):
    """The state of a file's comments, compared with those that were generated."""

    UNCHANGED = auto()
    EDITED = auto()
    UNKNOWN = auto()


def fingerprint(path: str, text: str) -> str:
    """Return the fingerprint of a file. `text` must have LF line endings."""
    return _fingerprint(_extension(path), text)


# A run needs each fingerprint for the plan, the pending entry and the final entry, and inboxes share most of `_core/`.
@lru_cache(maxsize=4096)
def _fingerprint(extension: str, text: str) -> str:
    parts = [sha256(text)]
    if code := _normalized_code(extension, text):
        parts.append(_short_hash(code))
        if extension == ".py":
            parts.append(_short_hash(normalized_comments(text)))
    return "/".join(parts)


def find_fingerprint(known: Iterable[str], text: str) -> str | None:
    """Return the three-part fingerprint of exactly this text, if `known` has it. This avoids parsing the text."""
    prefix = f"{sha256(text)}/"
    return min(
        (candidate for candidate in known if candidate.startswith(prefix) and all(_split(candidate))), default=None
    )


def same_code(known: str, path: str, text: str) -> bool:
    """Return whether `text` matches the fingerprint `known`, apart from formatting and Python comments."""
    text_hash, code_hash, _ = _split(known)
    if sha256(text) == text_hash:
        return True
    if not code_hash:
        return False
    code = _normalized_code(_extension(path), text)
    # Before Python 3.15, the syntax tree of an import had no `is_lazy`.
    return code_hash in (_short_hash(code), _short_hash(code.replace("is_lazy=0", "")))


def compare_comments(known: str, path: str, text: str) -> Comments:
    """Compare the comments of `text` with the fingerprint `known`, for which `same_code` must be true."""
    text_hash, _, comment_hash = _split(known)
    if sha256(text) == text_hash or not path.endswith(".py"):
        return Comments.UNCHANGED
    if not comment_hash:  # The lock file is from an early release.
        return Comments.UNKNOWN
    return Comments.UNCHANGED if _short_hash(normalized_comments(text)) == comment_hash else Comments.EDITED


def sha256(text: str) -> str:
    """Return the hexadecimal SHA-256 hash of a string."""
    return hashlib.sha256(text.encode()).hexdigest()


def _short_hash(text: str) -> str:
    return sha256(text)[:16]


def _extension(path: str) -> str:
    _, dot, suffix = path.rpartition(".")
    return dot + suffix


def _split(known: str) -> tuple[str, str, str]:
    text_hash, _, rest = known.partition("/")
    code_hash, _, comment_hash = rest.partition("/")
    return text_hash, code_hash, comment_hash


@lru_cache(maxsize=1024)  # A file is compared with both its recorded and its new fingerprint.
def _normalized_code(extension: str, text: str) -> str:
    """Return the code without its formatting, or an empty string if it is neither SQL nor valid Python."""
    if extension == ".sql":
        return "\n".join(line.rstrip() for line in text.strip().splitlines())
    if extension != ".py":
        return ""
    try:
        module = parse_module(text)
    except (SyntaxError, ValueError):
        return ""
    others = (node for node in module.body if not isinstance(node, ast.Import | ast.ImportFrom))
    return "\n".join((*sorted(_imported_names(module)), *(_serialize(node) for node in others)))


def _imported_names(module: ast.Module) -> Iterator[str]:
    """Yield each imported name separately, because import sorters group and order them differently."""
    for node in module.body:
        if isinstance(node, ast.Import | ast.ImportFrom):
            origin = f"{'.' * node.level}{node.module}" if isinstance(node, ast.ImportFrom) else ""
            keyword = "lazy " if node.is_lazy else ""
            yield from (f"{keyword}{origin} {alias.name} {alias.asname}" for alias in node.names)


def _serialize(node: ast.AST) -> str:
    """Serialize a syntax tree. Empty fields are omitted, because other Python versions may not have them."""
    parts: list[str] = []
    _serialize_into(node, parts)
    return "".join(parts)


def _serialize_into(value: object, parts: list[str]) -> None:
    if isinstance(value, ast.Expr) and isinstance(value.value, ast.Constant) and isinstance(value.value.value, str):
        parts.append(" ".join(value.value.value.split()))  # Formatters wrap and indent docstrings.
    elif isinstance(value, ast.AST):
        parts.append(f"{type(value).__name__}(")
        for name, field in ast.iter_fields(value):
            if field not in (None, [], "") and name not in ("ctx", "kind", "type_comment"):
                parts.append(f"{name}=")
                _serialize_into(field, parts)
        parts.append(")")
    elif isinstance(value, list):
        for item in value:
            _serialize_into(item, parts)
            parts.append(",")
    else:
        parts.append(repr(value))
