"""Find the comments in Python source, which its syntax tree omits."""

from __future__ import annotations

import io
import tokenize
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import takewhile


@dataclass(frozen=True, slots=True)
class Comment:
    """A comment and its position. Lines count from 1 and columns from 0."""

    line: int
    column: int
    text: str

    @property
    def words(self) -> tuple[str, ...]:
        """The content, without the spacing that formatters change."""
        return tuple(self.text.replace("#", " ").split())


def find_comments(source: str) -> list[Comment]:
    """Return the comments of valid Python source, in order."""
    # Tokenizing is slow, and often the only comment is the header.
    last_line = source.rpartition("#")[0].count("\n") + 1
    all_tokens = tokenize.generate_tokens(io.StringIO(source).readline)
    tokens = takewhile(lambda token: token.start[0] <= last_line, all_tokens)
    return [Comment(*token.start, token.string) for token in tokens if token.type == tokenize.COMMENT]


def normalized_comments(source: str) -> str:
    """Return the comments in a form that stays the same when a formatter moves, joins, wraps or repeats them."""
    distinct = {comment.words for comment in find_comments(source)}
    return " ".join(sorted(word for words in distinct for word in words))


def removed_comments(old: str, new: str) -> list[Comment]:
    """Return the comments of `old` that `new` does not have."""
    kept = {comment.words for comment in find_comments(new)}
    return [comment for comment in find_comments(old) if comment.words not in kept]


def possible_originals(source: str, suspects: list[Comment]) -> Iterator[str]:
    """Yield what `source` was if a user added all of `suspects`, or one block of them on adjacent lines."""
    yield _without(source, suspects)
    for start, first in enumerate(suspects):
        block: list[Comment] = []
        for comment in suspects[start:]:
            if comment.line != first.line + len(block):
                break
            block.append(comment)
            yield _without(source, block)


def _without(source: str, comments: Iterable[Comment]) -> str:
    lines = dict(enumerate(source.split("\n"), 1))
    for comment in comments:
        code = lines[comment.line][: comment.column].rstrip()
        if code:
            lines[comment.line] = code
        else:
            del lines[comment.line]
    return "\n".join(lines.values())
