"""Validation of `extra_columns`, which the marker stores and the key ignores."""

from inboxgen.model import KeyType
from inboxgen.spec import options, shape
from inboxgen.spec.keys import parse_type
from inboxgen.spec.report import Loc, Report

# With the longest key, these keep a row within MySQL's limits: 65,535 bytes in all, and 8,126 in the page.
# 4,000 is also the length of SQL Server's longest nvarchar(N).
MAX_COLUMNS = 16
MAX_CHARACTERS = 4000


def types(spec: shape.Spec, report: Report, taken: tuple[str, ...]) -> dict[str, KeyType]:
    """Return the type of each valid extra column, sorted by name. `taken` has the marker's other names."""
    valid = {}
    for name, form in sorted(spec.extra_columns.items()):
        if _has_free_name(report, name, taken):
            valid[name] = parse_type(form if isinstance(form, str) else form.type)
    _check_size(report, valid)
    return valid


def _has_free_name(report: Report, name: str, taken: tuple[str, ...]) -> bool:
    loc: Loc = ("extra_columns", name)
    keep_name = f"rename it to `event_{name}`; `names: {{event_{name}: {name}}}` keeps the column name"
    if name in taken:
        why = "the marker already has a column or constraint with this name"
        report.key(loc, "E336", f"extra column `{name}` clashes with another column", why, "rename or remove it")
    elif name in options.COLUMNS:
        why = "consumer options add a column with this name"
        report.key(loc, "E336", f"extra column name `{name}` is reserved", why, keep_name)
    else:
        return True
    return False


def _check_size(report: Report, columns: dict[str, KeyType]) -> None:
    why = "a marker's row must fit in every database"
    characters = sum(column.length for column in columns.values())
    if len(columns) > MAX_COLUMNS:
        what = f"`extra_columns` has {len(columns)} columns, but the maximum is {MAX_COLUMNS}"
        report.key(("extra_columns",), "E336", what, why, "store the other values in a table of your own")
    elif characters > MAX_CHARACTERS:
        what = f"`extra_columns` has {characters:,} characters in all, but the maximum is {MAX_CHARACTERS:,}"
        fix = "shorten the columns; `dead_letters` keeps the bodies of failed messages"
        report.key(("extra_columns",), "E336", what, why, fix)
