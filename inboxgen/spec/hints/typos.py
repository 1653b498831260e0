"""Suggestions by spelling. Only a near typo gets one, because a merely similar word usually means something else."""

from collections.abc import Iterable
from difflib import SequenceMatcher, get_close_matches

from inboxgen.spec.spelling.table import fold

# From this length, two wrong letters rarely make another word.
_LONG_WORD = 8


def closest(word: str, words: Iterable[str]) -> str:
    """Return a "did you mean" suggestion, or an empty string if `word` is not a near typo."""
    intended = misspelled(word, words)
    return f"did you mean `{intended}`?" if intended else ""


def misspelled(word: str, words: Iterable[str]) -> str | None:
    """Return the one of `words` that `word` is a near typo of. Return None if two are equally near."""
    written = fold(word)
    by_folded = {fold(known): known for known in words}
    edits = {known: _count_edits(written, known) for known in get_close_matches(written, by_folded)}
    nearest = [known for known, count in edits.items() if count == min(edits.values())]
    if len(nearest) != 1:
        return None
    (known,) = nearest
    return by_folded[known] if edits[known] <= (2 if len(known) >= _LONG_WORD else 1) else None


def _count_edits(written: str, known: str) -> int:
    count = 0
    for operation, start, end, known_start, known_end in SequenceMatcher(None, written, known).get_opcodes():
        if operation != "equal":
            count += max(end - start, known_end - known_start)
    is_one_moved_letter = count == 2 and sorted(written) == sorted(known)
    return 1 if is_one_moved_letter else count
