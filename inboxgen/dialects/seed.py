"""Build the queries that read the source table of `seed` in pages."""

from collections.abc import Callable
from typing import NamedTuple

from inboxgen.dialects.database import Database
from inboxgen.model import Dialect
from inboxgen.model.seed import Seed


class SeedQueries(NamedTuple):
    """The complete queries, as both `seed.sql` and the generated package have them."""

    null_positions: str
    first_end: str
    next_end: str
    only_page: str
    first_page: str
    next_page: str
    last_page: str


def seed_queries(seed: Seed, database: Database, escape: Callable[[str], str] = str) -> SeedQueries:
    """Return the queries for one database. `escape` is applied to all text from the spec."""

    def quoted(name: str) -> str:
        sql = database.quoted(name)
        if sql.count("%") > name.count("%"):  # SQLAlchemy doubles it again when it compiles the query.
            sql = sql.replace("%%", "%")
        return escape(sql)

    table = ".".join(quoted(name) for name in (seed.schema, seed.table) if name)
    # SQLite reads an unknown quoted name as a string, unless it is qualified.
    columns = [f"{quoted(seed.table)}.{quoted(name)}" for name in seed.page_by]
    values = [
        f"CASE WHEN ({seed.processed}) THEN 1 ELSE 0 END",
        f"({seed.consumer})",
        f"({seed.time or database.clock})",
        *(f"({expression})" for _, expression in seed.key),
    ]
    select_list = escape(",\n    ".join(values))
    has_null = " OR ".join(f"{column} IS NULL" for column in columns)
    is_mssql = database.dialect is Dialect.MSSQL
    one_row = "OFFSET :skipped ROWS FETCH NEXT 1 ROWS ONLY" if is_mssql else "LIMIT 1 OFFSET :skipped"
    positions = f"SELECT {', '.join(columns)}\nFROM {table}"
    nth_row = f"ORDER BY {', '.join(columns)}\n{one_row}"
    rows = f"SELECT\n    {select_list}\nFROM {table}"
    after = _compare(columns, ">", "after", database)
    upto = _compare(columns, "<=", "upto", database)
    return SeedQueries(
        null_positions=f"SELECT COUNT(*)\nFROM {table}\nWHERE {has_null}",
        first_end=f"{positions}\n{nth_row}",
        next_end=f"{positions}\nWHERE {after}\n{nth_row}",
        only_page=rows,
        first_page=f"{rows}\nWHERE {upto}",
        next_page=f"{rows}\nWHERE {after}\nAND {upto}",
        last_page=f"{rows}\nWHERE {after}",
    )


def _compare(columns: list[str], operator: str, prefix: str, database: Database) -> str:
    """Compare `columns` with numbered parameters in sort order, in a form that can use an index."""
    parameters = [f":{prefix}_{number}" for number in range(len(columns))]
    if len(columns) > 1 and database.dialect in (Dialect.POSTGRESQL, Dialect.SQLITE):
        return f"({', '.join(columns)})\n    {operator} ({', '.join(parameters)})"
    condition = f"{columns[-1]} {operator} {parameters[-1]}"
    strict = operator.removesuffix("=")
    for column, parameter in reversed(list(zip(columns[:-1], parameters, strict=False))):
        condition = f"({column} {strict} {parameter}\n    OR {column} = {parameter}\n    AND {condition})"
    return condition
