"""Characters that are invisible or look like ASCII, as web pages, word processors and input methods produce them."""

import unicodedata
from functools import cache

# Unicode's compatibility normalization covers most spaces and the full-width forms, but not these.
_PUNCTUATION = {
    " ": "\u1680\u2800\u3164\uffa0",
    '"': "\u00ab\u00bb\u201c\u201d\u201e\u201f\u2033\u300c\u300d",
    "'": "\u00b4\u02bc\u2018\u2019\u201a\u201b\u2032\u2039\u203a",
    "-": "\u2022\u2043\u2212\u2500\u25cf\u25e6\u30fc",
    ":": "\u02d0\u02f8\u0589\u2236\ua789",
    ",": "\u060c\u3001",
    ".": "\u3002",
    "/": "\u2044\u2215",
    "*": "\u2217",
    "[": "\u3010",
    "]": "\u3011",
}
# Mostly Cyrillic and Greek letters.
_LETTERS = {
    "A": "\u0410\u0391", "B": "\u0412\u0392", "C": "\u0421", "E": "\u0415\u0395", "H": "\u041d\u0397",
    "I": "\u0406\u0399", "J": "\u0408", "K": "\u041a\u039a", "M": "\u041c\u039c", "N": "\u039d",
    "O": "\u041e\u039f", "P": "\u0420\u03a1", "S": "\u0405", "T": "\u0422\u03a4", "X": "\u0425\u03a7",
    "Y": "\u0423\u03a5", "Z": "\u0396", "a": "\u0430\u03b1", "c": "\u0441\u03f2", "d": "\u0501",
    "e": "\u0435", "g": "\u0261", "h": "\u04bb", "i": "\u0456\u03b9\u0131", "j": "\u0458",
    "k": "\u043a\u03ba", "l": "\u04cf", "m": "\u043c", "o": "\u043e\u03bf", "p": "\u0440\u03c1",
    "q": "\u051b", "s": "\u0455", "u": "\u03c5", "v": "\u03bd", "w": "\u051d",
    "x": "\u0445\u03c7\u00d7", "y": "\u0443\u03b3",
}  # fmt: skip
_ASCII = {character: plain for plain, similar in (_PUNCTUATION | _LETTERS).items() for character in similar}
# These have no glyph, but are not in the category of format characters.
_INVISIBLE_NAMES = ("VARIATION SELECTOR", "COMBINING GRAPHEME JOINER", "OBJECT REPLACEMENT CHARACTER")


@cache
def appearance(character: str) -> str:
    """Return the ASCII text that a character looks like, which is empty if it is invisible, or else the character."""
    if character in _ASCII:
        return _ASCII[character]
    category = unicodedata.category(character)
    if category == "Cf" or unicodedata.name(character, "").startswith(_INVISIBLE_NAMES):
        return ""
    if category == "Pd":  # dashes
        return "-"
    normalized = unicodedata.normalize("NFKC", character)
    return normalized if normalized.isascii() else character


def describe(character: str) -> str:
    """Return a character's code point, and its name if it has one: `U+00A0 (no-break space)`."""
    code_point = f"U+{ord(character):04X}"
    name = unicodedata.name(character, "")
    return f"{code_point} ({name.lower()})" if name else code_point
