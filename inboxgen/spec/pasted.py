"""Finds the Markdown fences and the invisible or look-alike characters that make a spec invalid.

Such a character is legal in a comment and in many values, and the error that it causes can be on another line. So the
spec is validated again with ASCII in place of all of them. A character is reported if restoring it adds an error.
"""

import re
from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice

from inboxgen.diagnostics import Diagnostic, Location
from inboxgen.spec.characters import appearance, describe
from inboxgen.spec.report import Report

Validate = Callable[[str], Sequence[Diagnostic]]

# These keep the search short in a huge spec, or in a file that is not a spec.
_MAX_SUSPECTS = 20_000
_MAX_VALIDATED_CHARACTERS = 1_000_000

_MAX_LISTED_LINES = 10
_FENCE = re.compile(r"\s*(```|~~~)")
# A key with its colon, or the dash of a list item, without the space that must follow it.
_LACKS_SPACE = re.compile(r"(?:(?:^|[{,]) *[A-Za-z0-9_.-]+:|^ *-(?!-))(?=\S)")
_QUOTES = ("'", '"')
# `new` adds the name once it can read the spec. An author who wrote it instead would not get the detected settings.
_MISSING_NAME = "required key `inbox` is missing"


@dataclass(frozen=True, eq=False)
class _Suspect:
    """One character, or all the quotes of a line, because replacing half of a pair would cause an error.

    `replacements` has the ASCII text for each of their indexes in the line. `character` is the first of them.
    """

    line: int
    character: str
    replacements: dict[int, str]


class _SearchTooLongError(Exception):
    """The search has validated as much text as it may."""


def find_causes(report: Report, validate: Validate) -> list[Diagnostic]:
    """Return the diagnostics to show for an invalid spec, or none if no fence or character is to blame."""
    lines = ["" if _FENCE.match(line) else line for line in report.lines]
    search = _Search(report.path, lines, validate)
    with suppress(_SearchTooLongError):
        search.run()
    fences = list(_fences(report))
    # Prose often surrounds a fence, and its errors would be misleading.
    return search.causes + (fences or search.other_errors)


class _Search:
    """Starts with every suspect replaced, and restores those that do no harm."""

    def __init__(self, path: str, lines: list[str], validate: Validate) -> None:
        self.causes: list[Diagnostic] = []
        self.other_errors: list[Diagnostic] = []
        self._path = path
        self._lines = lines
        self._validate = validate
        suspects = (suspect for number, line in enumerate(lines, 1) for suspect in _suspects(number, line))
        self._replaced = list(islice(suspects, _MAX_SUSPECTS))
        self._errors_by_text: dict[str, Sequence[Diagnostic]] = {}

    def run(self) -> None:
        """Set `causes`, with one diagnostic for each distinct character, and then `other_errors`."""
        if not self._replaced:
            return
        self._undo_syntax_errors()
        self._undo_other_errors()
        for character in dict.fromkeys(suspect.character for suspect in self._replaced):
            occurrences = [suspect for suspect in self._replaced if suspect.character == character]
            harmless = self._count_harmless(occurrences)
            self._replaced = self._replaced_except(occurrences[:harmless])
            if harmless < len(occurrences):
                self.causes.append(self._diagnostic(*occurrences[harmless:]))
        if self.causes:
            changed_lines = {suspect.line for suspect in self._replaced}
            self.other_errors = [
                error
                for error in self._errors()
                if error.location.line not in changed_lines and error.what != _MISSING_NAME
            ]

    def _undo_syntax_errors(self) -> None:
        """Restore the suspects whose replacement breaks the YAML, such as an apostrophe within single quotes."""
        broken_at = _syntax_error(self._errors())
        for suspect in tuple(self._replaced):
            if broken_at and broken_at.line == suspect.line:
                then_broken_at = _syntax_error(self._errors(restoring=[suspect]))
                if then_broken_at is None or then_broken_at > broken_at:
                    self._replaced.remove(suspect)
                    broken_at = then_broken_at

    def _undo_other_errors(self) -> None:
        """Restore the lines with errors that were no worse as written, such as a name with full-width punctuation."""
        for line in sorted({error.location.line for error in self._errors()}):
            suspects = [suspect for suspect in self._replaced if suspect.line == line]
            if suspects and not self._cause_error(suspects):
                self._replaced = self._replaced_except(suspects)

    def _cause_error(self, suspects: Sequence[_Suspect]) -> bool:
        return bool(_tally(self._errors(restoring=suspects)) - _tally(self._errors()))

    def _count_harmless(self, occurrences: list[_Suspect]) -> int:
        """Return how many of the occurrences precede the first one that causes an error."""
        # These two cases are the usual ones, and need fewer validations than a binary search.
        if self._cause_error(occurrences[:1]):
            return 0
        if not self._cause_error(occurrences):
            return len(occurrences)
        return bisect_left(range(len(occurrences)), True, key=lambda last: self._cause_error(occurrences[: last + 1]))

    def _replaced_except(self, suspects: Sequence[_Suspect]) -> list[_Suspect]:
        excluded = set(suspects)
        return [suspect for suspect in self._replaced if suspect not in excluded]

    def _errors(self, restoring: Sequence[_Suspect] = ()) -> Sequence[Diagnostic]:
        """Validate the spec with the current replacements, except those of `restoring`."""
        lines = [list(line) for line in self._lines]
        for suspect in self._replaced_except(restoring):
            for index, replacement in suspect.replacements.items():
                lines[suspect.line - 1][index] = replacement
        text = "\n".join("".join(line) for line in lines)
        if text not in self._errors_by_text:
            if sum(map(len, self._errors_by_text)) > _MAX_VALIDATED_CHARACTERS:
                raise _SearchTooLongError
            self._errors_by_text[text] = self._validate(text)
        return self._errors_by_text[text]

    def _diagnostic(self, suspect: _Suspect, *later: _Suspect) -> Diagnostic:
        index, replacement = min(suspect.replacements.items())
        name = describe(suspect.character)
        if looks_like := appearance(suspect.character):
            code, what = "E118", f"character {name} only looks like {_spell(looks_like)}"
        else:
            code, what = "E104", f"invisible character {name} is not allowed"
        subject = "it" if len(suspect.replacements) == 1 else "it and its closing quote"
        fix = f"replace {subject} with {_spell(replacement)}" if replacement else "remove it"
        if later:
            fix += f"; it occurs again on {_list_lines(later)}"
        location = Location(self._path, suspect.line, index + 1)
        return Diagnostic(location, code, what, fix=fix, source=self._lines[suspect.line - 1])


def _suspects(number: int, line: str) -> Iterator[_Suspect]:
    if line.isascii() or line.lstrip(" ").startswith("#"):
        return
    replacements = _replacements(line)
    quotes = {index: text for index, text in replacements.items() if text in _QUOTES}
    if quotes:
        yield _Suspect(number, line[min(quotes)], quotes)
    for index, text in replacements.items():
        if index not in quotes:
            yield _Suspect(number, line[index], {index: text})


def _replacements(line: str) -> dict[int, str]:
    """Return what the author probably meant by each invisible or look-alike character, by its index."""
    seen = [appearance(character) for character in line]
    needs_space = {match.end() for match in _LACKS_SPACE.finditer("".join(seen))}
    replacements = {}
    seen_length = 0
    for index, text in enumerate(seen):
        seen_length += len(text)
        if text != line[index]:
            # A full-width colon appears to include its space, and a zero-width space can be in the place of one.
            replacements[index] = f"{text} " if seen_length in needs_space else text
    return replacements


def _syntax_error(errors: Sequence[Diagnostic]) -> Location | None:
    return next((error.location for error in errors if error.code == "E105"), None)


def _tally(errors: Sequence[Diagnostic]) -> Counter[tuple[int, str]]:
    """Count the errors by line and code. A replacement can change the column and the text of an unrelated error."""
    return Counter((error.location.line, error.code) for error in errors)


def _spell(text: str) -> str:
    if text == " ":
        return "an ordinary space"
    return f"the ASCII `{text.rstrip()}`" + (" and a space" if text.endswith(" ") else "")


def _list_lines(suspects: Sequence[_Suspect]) -> str:
    numbers = sorted({suspect.line for suspect in suspects})
    listed = ", ".join(map(str, numbers[:_MAX_LISTED_LINES]))
    if len(numbers) > _MAX_LISTED_LINES:
        listed += f" and {len(numbers) - _MAX_LISTED_LINES:,} more"
    return f"line {listed}" if len(numbers) == 1 else f"lines {listed}"


def _fences(report: Report) -> Iterator[Diagnostic]:
    for number, line in enumerate(report.lines, 1):
        if match := _FENCE.match(line):
            yield Diagnostic(
                Location(report.path, number, match.start(1) + 1),
                "E119",
                "a Markdown code fence is not part of a spec",
                fix="remove this line, and any text outside the code block",
                source=line,
            )
