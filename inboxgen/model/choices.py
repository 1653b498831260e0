"""Enumerations for the spec's options."""

from enum import StrEnum


class Dialect(StrEnum):
    """A supported database. The value is SQLAlchemy's dialect name."""

    POSTGRESQL = "postgresql"
    MSSQL = "mssql"
    SQLITE = "sqlite"
    MYSQL = "mysql"
    MARIADB = "mariadb"


# These servers share a protocol, so a mysql:// URL can connect to either.
MYSQL_DIALECTS = (Dialect.MYSQL, Dialect.MARIADB)

# The schema that every new database has, and that a connection uses unless it is configured otherwise.
BUILT_IN_SCHEMAS = {Dialect.POSTGRESQL: "public", Dialect.MSSQL: "dbo"}


class Uniqueness(StrEnum):
    """Whether the deduplication key is a unique index or a unique constraint."""

    INDEX = "unique-index"
    CONSTRAINT = "alternate-key"


class Naming(StrEnum):
    """The naming convention for database objects that the spec does not name."""

    SNAKE_CASE = "snake-case"
    EF_CORE = "ef-core"


class Api(StrEnum):
    """Whether the generated code is sync or async."""

    SYNC = "sync"
    ASYNC = "async"


class Effect(StrEnum):
    """Whether a consumer's effect is in the marker's transaction, outside the database, or naturally idempotent."""

    TRANSACTION = "transaction"
    EXTERNAL = "external"
    NATURAL = "natural"


class OnUnknown(StrEnum):
    """The policy for a message whose external effect has an unknown outcome."""

    RETRY = "retry"
    PARK = "park"
    FAIL = "fail"


class Batch(StrEnum):
    """Whether the handler receives the messages of a batch one at a time or all together."""

    EACH = "each"
    WHOLE = "whole"
