"""The description of an existing table, from DDL or from a live database."""

import re
from dataclasses import dataclass, field

from inboxgen.model import Dialect

# Strings, casts, numbers and booleans. An expression without any other word is a constant.
_LITERALS = re.compile(
    r"""\w*\s*'[^']*'|::\s*[\w\s."]+(\([\d\s,]+\)[\w\s]*)?|\b(\d\w*|true|false)\b""",
    re.IGNORECASE,
)
_CURRENT_TIME = re.compile(
    r"\bnow\b|current_(timestamp|date)|localtimestamp|(clock|statement|transaction|utc)_timestamp"
    r"|(get|sys)(utc)?date|(unix_timestamp|unixepoch)\s*\(\s*\)",
    re.IGNORECASE,
)


@dataclass
class Column:
    """A column. `type` is in lower case and has no arguments. `length` is 0 if the type has no limit.

    `default` is the SQL expression of its default, or of its value if it `is_computed`.
    If the column is declared with a `domain`, the other attributes include that domain's.
    """

    name: str
    type: str
    length: int = 0
    nullable: bool = True
    collation: str = ""
    default: str = ""
    is_computed: bool = False
    is_identity: bool = False
    domain: str = ""

    @property
    def is_text(self) -> bool:
        """Whether the column holds strings."""
        return bool(re.search("char|text|clob", self.type))

    @property
    def is_uuid(self) -> bool:
        """Whether the column has a native UUID type."""
        return self.type in ("uuid", "uniqueidentifier")

    @property
    def is_integer(self) -> bool:
        """Whether the column holds integers."""
        return bool(re.fullmatch("(tiny|small|medium|big)?(int|integer|serial)[248]?", self.type))

    @property
    def is_binary(self) -> bool:
        """Whether the column holds bytes."""
        return bool(re.search("binary|blob|bytea", self.type))

    @property
    def is_time(self) -> bool:
        """Whether the column has a date or timestamp type."""
        return bool(re.match("(small)?date|timestamp", self.type))

    @property
    def is_generated(self) -> bool:
        """Whether the database can fill the column with a value that differs between rows."""
        return self.is_identity or self.is_computed or bool(re.search(r"\w", _LITERALS.sub("", self.default)))

    @property
    def has_placeholder_default(self) -> bool:
        """Whether a column of times has a default other than the current time, such as 0 for "not yet"."""
        return bool(self.default) and not _CURRENT_TIME.search(self.default)

    @property
    def declared_type(self) -> str:
        """The type with its length."""
        return f"{self.type}({self.length})" if self.length else self.type


@dataclass
class UniqueKey:
    """A unique key. It is not `is_plain` if it has a filter, an expression, a prefix or an option that weakens it."""

    name: str
    columns: list[str]
    is_primary: bool = False
    is_constraint: bool = False
    is_plain: bool = True


@dataclass
class Table:
    """A table. `storage` describes it if it is not an ordinary durable, transactional one."""

    dialect: Dialect
    schema: str
    name: str
    columns: list[Column] = field(default_factory=list)
    keys: list[UniqueKey] = field(default_factory=list)
    storage: str = ""
    nondeterministic_collations: set[str] = field(default_factory=set)

    @property
    def qualified_name(self) -> str:
        """The unquoted name with its schema."""
        return f"{self.schema}.{self.name}" if self.schema else self.name

    @property
    def primary_key(self) -> list[str]:
        """The names of the primary key's columns, if there is one."""
        return next((key.columns for key in self.keys if key.is_primary), [])

    def find(self, name: str) -> Column | None:
        """Return the column with this name, ignoring case if none matches exactly."""
        matches = [column for column in self.columns if column.name.casefold() == name.casefold()]
        return max(matches, key=lambda column: column.name == name, default=None)


_TYPE_ALIASES = {
    "character varying": "varchar",
    "character": "char",
    "timestamp with time zone": "timestamptz",
    "timestamp without time zone": "timestamp",
    "int8": "bigint",
}


def canonical_type(name: str, dialect: Dialect) -> str:
    """Return one spelling for the synonyms of a type."""
    name = " ".join(name.lower().split())
    if dialect is Dialect.MSSQL and name == "timestamp":
        return "rowversion"
    return _TYPE_ALIASES.get(name, name)
