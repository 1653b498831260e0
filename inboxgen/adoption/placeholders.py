"""Recognize the variables of migration tools, SQL clients and template engines in a script."""

import re
from bisect import bisect_left

from inboxgen.adoption import AdoptionError

PLACEHOLDER = re.compile(
    r"[$#]?\{\{?[\w .:()-]{0,80}\}\}?|\$\(\w+\)|%\w+%|%\(\w+\)s|%[sI]\b|@\w+@|\$\w+\$|<\w+>"
    r"""|(?<![:\w]):(\w+|"\w+")|(?<![\w$])\$[A-Za-z_]\w*"""
)
_NAME_CHARACTERS = re.compile(r"[\w.]*")
_MAX_NAME_LENGTH = 128


class PlaceholderError(AdoptionError):
    """A name is not known until the tool that runs the script has filled in a variable."""

    def __init__(self, name: str, line: int | None = None) -> None:
        location = f"line {line}: " if line else ""
        super().__init__(
            f"{location}{name} has a placeholder, which the tool that runs the script would fill in. "
            "Replace it with its value, or use --url."
        )
        self.name = name

    def may_mean(self, table_name: str) -> bool:
        """Return whether some value of the placeholder would give this table's name."""
        last_part = PLACEHOLDER.sub("*", self.name).rpartition(".")[2] or "*"
        pattern = ".*".join(map(re.escape, last_part.split("*")))
        return bool(re.fullmatch(pattern, table_name, re.IGNORECASE))


class Placeholders:
    """The placeholders in a script, by position."""

    def __init__(self, script: str) -> None:
        self._script = script
        self._spans = [match.span() for match in PLACEHOLDER.finditer(script)]

    def name_at(self, first: int, last: int) -> str:
        """Return the name around a placeholder that includes an index from `first` to `last`, or an empty string."""
        index = bisect_left(self._spans, first + 1, key=lambda span: span[1])
        if index == len(self._spans) or self._spans[index][0] > last:
            return ""
        start, end = self._spans[index]
        before = _name_length(self._script[max(0, start - _MAX_NAME_LENGTH) : start][::-1])
        after = _name_length(self._script[end : end + _MAX_NAME_LENGTH])
        return self._script[start - before : end + after]


def _name_length(text: str) -> int:
    match = _NAME_CHARACTERS.match(text)
    return match.end() if match else 0
