"""Derives the sync variant of a template that is written as async Python.

A template opts in with the tag `{% derive_sync %}`. Only its literal text is rewritten, when it is compiled. The value
of a Jinja expression is never changed, which protects the user's names and lets a template write `{{ "await" }}`.

Make the tag the first line, also of each template that this one includes. Strings, comments and docstrings are
rewritten too, but async code that a context builds is not. Where the variants really differ, use `{% if is_async %}`,
or import from a module whose name ends with `_{{ io }}`. The runtime's `_sync` modules are derived by the same rules:

    async def, async with, async for, await x       def, with, for, x
    (await f()).y                                   f().y
    Awaitable[X], asyncio.run(x)                    X, x
    AsyncGenerator[X, S]                            Generator[X, S, S]
    await connection.run_sync(function, x)          function(connection, x), for names only, and not for a lambda
    x.sync_session, .sync_connection, .sync_engine  x
    the keys of `_NAMES`                            their values
"""

import re
from collections.abc import Callable, Iterator

from jinja2 import TemplateSyntaxError, nodes
from jinja2.ext import Extension
from jinja2.lexer import TOKEN_DATA, Token, TokenStream
from jinja2.parser import Parser

TAG = "derive_sync"

# The names in sqlalchemy.ext.asyncio, with the module and name of their sync counterparts.
_SQLALCHEMY_NAMES = {
    "AsyncConnection": ("sqlalchemy", "Connection"),
    "AsyncEngine": ("sqlalchemy", "Engine"),
    "AsyncSession": ("sqlalchemy.orm", "Session"),
    "AsyncSessionTransaction": ("sqlalchemy.orm", "SessionTransaction"),
    "AsyncTransaction": ("sqlalchemy", "Transaction"),
    "async_sessionmaker": ("sqlalchemy.orm", "sessionmaker"),
    "async_scoped_session": ("sqlalchemy.orm", "scoped_session"),
    "create_async_engine": ("sqlalchemy", "create_engine"),
}
_NAMES = {
    **{name: sync_name for name, (_, sync_name) in _SQLALCHEMY_NAMES.items()},
    "AbstractAsyncContextManager": "AbstractContextManager",
    "AsyncExitStack": "ExitStack",
    "AsyncGenerator": "Generator",
    "AsyncIterable": "Iterable",
    "AsyncIterator": "Iterator",
    "StopAsyncIteration": "StopIteration",
    "__aenter__": "__enter__",
    "__aexit__": "__exit__",
    "__aiter__": "__iter__",
    "__anext__": "__next__",
    "aclose": "close",
    "aclosing": "closing",
    "aiter": "iter",
    "anext": "next",
    "asynccontextmanager": "contextmanager",
    "asyncio.sleep": "time.sleep",
    "enter_async_context": "enter_context",
    "push_async_callback": "callback",
}
# Replaces the Jinja tags between two pieces of literal text while these are rewritten together.
_GAP = "\0"
_STRING_COMMENT_OR_BRACKET = re.compile(r""""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|#.*|[][(){}]""")


class AsyncVariant(Extension):
    """Accepts the tag and leaves the template as it is written."""

    tags = {TAG}  # noqa: RUF012

    def parse(self, parser: Parser) -> list[nodes.Node]:
        """Skip the tag, which produces no output."""
        next(parser.stream)
        return []


class SyncVariant(AsyncVariant):
    """Converts the templates that have the tag."""

    def filter_stream(self, stream: TokenStream) -> Iterator[Token]:
        """Rewrite the tokens that hold literal text."""
        tokens = list(stream)
        if not any(token.test(f"name:{TAG}") for token in tokens):
            yield from tokens
            return
        text = _GAP.join(token.value for token in tokens if token.type == TOKEN_DATA)
        try:
            pieces = iter(to_sync(text).split(_GAP))
        except ValueError as error:
            raise TemplateSyntaxError(str(error), 1, stream.name, stream.filename) from error
        for token in tokens:
            yield token._replace(value=next(pieces)) if token.type == TOKEN_DATA else token


def to_sync(text: str) -> str:
    """Rewrite async code as sync code. The result may have unused or unsorted imports."""
    text = re.sub(r"( *)from sqlalchemy\.ext\.asyncio import (\([\w\s,]+\)|[\w ,]+$)", _sync_imports, text, flags=re.M)
    text = _rewrite_brackets(text, r"\bAwaitable\[|\basyncio\.run\(", lambda inner, following: inner)
    text = _rewrite_brackets(text, r"\bAsyncGenerator\[", _sync_generator)
    text = _rewrite_brackets(text, r"(?<![\w)\]\0])\((?=await )", _drop_await_parentheses)
    text = re.sub(r"\bawait ([\w.]+)\.run_sync\(\s*([\w.]+)(?=\s*[,)])", r"\2(\1", text)
    text = re.sub(r"\.sync_(?:connection|engine|session)\b", "", text)
    text = re.sub(r"\bawait |\basync (?=(?:def|for|with)\b)", "", text)
    return re.sub(rf"\b(?:{'|'.join(map(re.escape, _NAMES))})\b", lambda match: _NAMES[match[0]], text)


def _sync_imports(match: re.Match[str]) -> str:
    """Import each counterpart on its own line. The lines are merged when the imports are sorted."""
    indent, names = match.groups()
    lines = []
    for name in re.findall(r"\w+", names):
        if name not in _SQLALCHEMY_NAMES:
            raise ValueError(f"sqlalchemy.ext.asyncio.{name} has no known sync counterpart: add it to {__name__}")
        module, sync_name = _SQLALCHEMY_NAMES[name]
        lines.append(f"{indent}from {module} import {sync_name}")
    return "\n".join(lines)


def _sync_generator(inner: str, following: str) -> str:
    """Add the return type, which mypy 1.9 requires. It repeats the send type, so `Any` needs no new import."""
    arguments = inner.rstrip().removesuffix(",")
    return f"Generator[{arguments}, {arguments.rpartition(',')[2].strip()}]"


def _drop_await_parentheses(inner: str, following: str) -> str:
    """Unwrap the call in `(await call()).attribute`. Any other expression may need its parentheses."""
    call = re.match(r"await [\w.]+\(", inner)
    if call and following in (".", "[") and _closing_bracket(inner, call.end()) == len(inner) - 1:
        return inner
    return f"({inner})"


def _rewrite_brackets(text: str, opening: str, rewrite: Callable[[str, str], str]) -> str:
    """Replace each `opening`, up to its closing bracket, with `rewrite(content, next character)`."""
    # Going backward keeps the earlier positions valid, and handles nested matches first.
    for match in reversed(list(re.finditer(opening, text))):
        end = _closing_bracket(text, match.end())
        rest = text[end + 1 :]
        text = text[: match.start()] + rewrite(text[match.end() : end], rest[:1]) + rest
    return text


def _closing_bracket(text: str, start: int) -> int:
    """Return the position of the bracket that closes the one before `start`."""
    depth = 1
    for match in _STRING_COMMENT_OR_BRACKET.finditer(text, start):
        if match[0] in ("(", "[", "{"):
            depth += 1
        elif match[0] in (")", "]", "}"):
            depth -= 1
        if depth == 0:
            return match.start()
    raise ValueError(f"the bracket before {text[start : start + 40]!r} must be closed in the template's literal text")
