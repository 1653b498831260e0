"""Generate the spec reference's section on other spellings."""

from inboxgen.spec.spelling.table import CHOICES, KEYS, TYPES, UNITS

INTRODUCTION = """\
## Other spellings

The manual and the JSON Schema use one spelling, but inboxgen also accepts those below. Another spelling gives the same
package and SQL, and adds no revision. Writing one setting in two spellings is an error.

Letter case, `_`, `-` and spaces do not matter in inboxgen's own keys, choices and types, so `AlternateKey` is
`alternate-key`. Names that you choose never change, and a message that you declare wins over a type of the same
name. There are two exceptions. A preset in `key` needs its exact spelling, because `message_id` could be a column.
`6M` is an error, because it could mean months."""

# The translations that are more than another word. test_spellings.py has a case for each.
FORMS = (
    ("Top level", "`api: async`", "`async: true`"),
    ("Top level", "`table: {schema: shop}`", "`schema: shop`, also next to a table's name"),
    ("Top level", "`key: {message_id: uuid}`", "`key: [message_id]` or `[message_id, consumer]`, without `producer`"),
    ("A list of names", "`[credit]`", "`credit`"),
    ("A key's type", "`bigint`", "`int` and its other spellings"),
    ("A key's type", "`string(N)`", "`text(N)`"),
    ("A field's type", "`string`", "`string(100)` or `varchar(100)`. The length is not checked."),
    ("A field's type", "`int?`", "`Optional[int]`, `Nullable<int>`, or a union of `int` and `None`"),
    ("A field's type", "`[string]`", "`list[str]`, `List<string>`, `string[]`. Inside braces, quote these."),
    ("A field's type", "`json`", "`dict[str, Any]`"),
)


def spelling_sections():
    vocabularies = {
        "Top level": KEYS[()],
        **{f"`{'.'.join(path)}`": words for path, words in CHOICES.items()},
        "A type": TYPES,
        "A duration's unit": UNITS,
    }
    rows = [
        (place, f"`{name}`", ", ".join(f"`{word}`" for word in words.accepted.split()))
        for place, vocabulary in vocabularies.items()
        for name, words in vocabulary.items()
        if words.accepted
    ]
    yield INTRODUCTION
    table = [("Where", "Spelling", "Also accepted"), ("---",) * 3, *rows, *FORMS]
    yield "\n".join(f"| {' | '.join(row)} |" for row in table)
