"""The table of other words for our keys, choices, types and units.

A word is *accepted* only if it has one possible meaning. A word with a likely meaning is *suggested*: the spec is
rejected, and the error names the setting. Both kinds match in any letter case, with or without separators.
"""

import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import NamedTuple


class Words(NamedTuple):
    """The other words for one of our names, separated by spaces."""

    accepted: str = ""
    suggested: str = ""


Vocabulary = Mapping[str, Words]

# By the path of the section. `schema` and `async` are accepted too, but their translation is more than a new name.
KEYS: dict[tuple[str, ...], Vocabulary] = {
    (): {
        "inbox": Words(suggested="name inbox_name service service_name project"),
        "dialects": Words("dialect", "database databases db dbms engine backend sql_dialect sql_dialects"),
        "consumers": Words("consumer consumer_names", "consumer_name consumer_groups handlers subscribers"),
        # A wrong key drops messages, so even a suggested word must mean nothing else. `index`, for one, can.
        "key": Words("key_columns", "key_column dedup_key dedupe_key deduplication_key dedup_on dedupe_on"),
        "table": Words("table_name", "inbox_table"),
        "schema": Words(suggested="schema_name db_schema database_schema table_schema"),
        "uniqueness": Words(suggested="constraint constraint_type"),
        "api": Words(suggested="async asyncio use_async is_async asynchronous"),
        "retention": Words(suggested="ttl retention_period retain retain_for keep keep_for expire_after purge_after"),
        "package": Words(suggested="output output_dir output_path out out_dir package_name package_path module"),
        "messages": Words(suggested="events message_types event_types"),
        "broker": Words(suggested="worker transport"),
        "python": Words(suggested="python_version"),
        "dead_letters": Words(suggested="dlq dead_letter_queue"),
    },
    ("table",): {"name": Words(suggested="table table_name"), "schema": Words(suggested="schema_name")},
    ("broker",): {
        "kind": Words(suggested="type name"),
        "client": Words(suggested="library"),
        "time_to_live": Words(suggested="ttl"),
    },
    ("consumers", "*"): {"handles": Words(suggested="message messages message_type event events consumes")},
    ("messages", "*", "*"): {"optional": Words(suggested="nullable")},
    ("dead_letters",): {"max_failures": Words(suggested="max_attempts")},
}

# By the path of the setting.
CHOICES: dict[tuple[str, ...], Vocabulary] = {
    ("dialects",): {
        "postgresql": Words("postgres", "pg pgsql psql"),
        "mssql": Words("sql-server", "tsql azure-sql ms-sql-server microsoft-sql-server"),
        "sqlite": Words("sqlite3"),
    },
    ("uniqueness",): {"unique-index": Words("index"), "alternate-key": Words("constraint unique-constraint")},
    ("api",): {"async": Words(suggested="asyncio asynchronous"), "sync": Words(suggested="synchronous")},
    ("runtime",): {"none": Words(suggested="standalone false no off")},
    ("migrations",): {"none": Words(suggested="false no off sql")},
    ("drivers",): {"psycopg": Words(suggested="psycopg3")},
}

# In a key, `int` is a `bigint`, and `text` is a `string`.
TYPES: Vocabulary = {
    "uuid": Words("guid uniqueidentifier"),
    "string": Words("str varchar nvarchar char nchar character character-varying"),
    "int": Words("integer smallint tinyint short int16 int32"),
    "bigint": Words("long int64 big-integer"),
    "decimal": Words("numeric"),
    "float": Words("double double-precision real"),
    "bool": Words("boolean bit"),
    "date": Words("DateOnly"),
    "datetime": Words("timestamp timestamptz datetime2 DateTimeOffset"),
    "bytes": Words("binary varbinary bytea blob byte[]"),
    "json": Words("jsonb dict object any"),
}

UNITS: Vocabulary = {
    "s": Words("second seconds sec secs"),
    "m": Words("minute minutes min mins"),
    "h": Words("hour hours hr hrs"),
    "d": Words("day days"),
    "w": Words("week weeks"),
}


@lru_cache(maxsize=4096)
def fold(word: str) -> str:
    """Remove the differences of letter case and separators."""
    return re.sub(r"(?<=[^-_ ])[-_ ](?=[^-_ ])", "", word).lower()


def accepted(word: str, names: Iterable[str], vocabulary: Vocabulary) -> str | None:
    """Return the one of `names` that `word` can only mean, if any."""
    folded = fold(word)
    for name in names:
        if folded in map(fold, (name, *vocabulary.get(name, Words()).accepted.split())):
            return name
    return None


def suggested(word: str, vocabulary: Vocabulary) -> str | None:
    """Return the name that `word` most likely means, if any."""
    folded = fold(word)
    for name, words in vocabulary.items():
        if folded in map(fold, (name, *words.suggested.split())):
            return name
    return None
