"""Quotes the words of printed commands for this system's shells.

Text that goes into a committed file uses `shlex`, to be the same on every system.
"""

import re
import shlex
import sys
from collections.abc import Iterable

# PowerShell splits an unquoted word such as `-a.b` in two.
_PLAIN_ON_WINDOWS = re.compile(r"(?!-)[\w+=:./-]+|[\w-]+", re.ASCII)
_BACKSLASHES_BEFORE_QUOTE = re.compile(r'(\\+)(?="|\Z)')
# Within double quotes. Typographic quotes also end a PowerShell string.
_SPECIAL_IN_POWERSHELL = re.compile(r"[`\u201c-\u201e]|\$(?!\Z)")


def is_windows() -> bool:
    """Return whether commands are printed for cmd.exe and PowerShell."""
    return sys.platform == "win32"


def quote(word: str) -> str:
    """Return `word` as one argument of a command."""
    if not is_windows():
        return shlex.quote(word)
    if _PLAIN_ON_WINDOWS.fullmatch(word):
        return word
    word = _BACKSLASHES_BEFORE_QUOTE.sub(r"\1\1", word).replace('"', '""')
    # The two shells share no escape for these. Without one, PowerShell would run
    # a `$(...)` in a message's key, whereas cmd.exe only keeps the backtick.
    word = _SPECIAL_IN_POWERSHELL.sub(r"`\g<0>", word)
    return f'"{word}"'


def join(words: Iterable[str]) -> str:
    """Return `words` as a command line."""
    return " ".join(map(quote, words))
