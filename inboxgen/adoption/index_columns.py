"""Find the columns in one element of an index, which is a column with its options or an expression."""

from collections.abc import Iterator

from inboxgen.adoption.clause import Clause, Item
from inboxgen.adoption.table import Table
from inboxgen.model import MYSQL_DIALECTS, Dialect

# The next word is a type, a collation or a keyword, even if a column has the same name.
_BEFORE_OTHER_NAMES = ("::", "AS", "AT", "COLLATE", "NULLS", "WITH", "WITHOUT")
_ORDERS = ("ASC", "DESC", "NULLS FIRST", "NULLS LAST")


def element_columns(table: Table, element: Clause) -> list[str]:
    """Return the names of the columns that the element reads, in order."""
    first, *rest = element.items
    # MySQL's name(10) is a prefix and not a call. SQLite accepts a string as a name.
    is_name = not first.children and (table.dialect in MYSQL_DIALECTS or not rest)
    names = [first] if is_name else _operands(element.items)
    texts = (name.text.lower() if name.word and table.dialect is Dialect.POSTGRESQL else name.text for name in names)
    return [column.name for text in texts if (column := table.find(text))]


def is_whole_column(element: Clause) -> bool:
    """Return whether the element compares a column as it is."""
    rest = element.copy()
    first = rest.take()
    while rest.accept(*_ORDERS):
        continue
    return not first.children and not rest.items


def _operands(items: list[Item]) -> Iterator[Item]:
    words = ["", *(item.word for item in items), ""]
    for item, before, after in zip(items, words, words[2:], strict=False):
        if item.children:
            yield from _operands(item.children)
        elif not (
            item.is_string or after == "(" or before in _BEFORE_OTHER_NAMES or (before, item.word) == ("TIME", "ZONE")
        ):
            yield item
