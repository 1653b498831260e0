"""Find the comments in Python source, which its syntax tree omits."""

import io
import tokenize
from dataclasses import dataclass
from itertools import takewhile


@dataclass(frozen=True, slots=True)
class Comment:
    """A comment and its line, which counts from 1."""

    line: int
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
    return [Comment(token.start[0], token.string) for token in tokens if token.type == tokenize.COMMENT]


def normalized_comments(source: str) -> str:
    """Return the comments in a form that stays the same when a formatter moves, joins, wraps or repeats them."""
    distinct = {comment.words for comment in find_comments(source)}
    return " ".join(sorted(word for words in distinct for word in words))


def removed_comments(old: str, new: str) -> list[Comment]:
    """Return the comments of `old` that `new` does not have."""
    kept = {comment.words for comment in find_comments(new)}
    return [comment for comment in find_comments(old) if comment.words not in kept]
