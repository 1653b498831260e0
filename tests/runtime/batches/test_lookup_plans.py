"""PostgreSQL finds the markers of a batch through the unique index, even with a plan that is made for any values."""

import re

import pytest
from sqlalchemy.dialects import postgresql

from tests.runtime.batches.shop import SPEC
from tests.runtime.batches.specs import EVERY_TYPE

# The values of a key column for row n.
VALUES = {
    "message_id": "md5(n::text)",
    "name": "mod(n, 20)::text",
    "number": "n",
    "raw": "int8send(n)",
    "token": "md5(n::text)::uuid",
    "long_name": "sha256(int8send(n))",
}
PARTITIONS = 2


def create_copy(execute, key, partitioned):
    """Hide the inbox behind an empty temporary copy, which has the same collations and which autovacuum ignores."""
    partitioning = f"PARTITION BY HASH ({key[0]})" if partitioned else ""
    execute(f"CREATE TEMP TABLE inbox (LIKE inbox, UNIQUE ({', '.join(key)}, consumer)) {partitioning}")
    for number in range(PARTITIONS if partitioned else 0):
        execute(
            f"CREATE TEMP TABLE p{number} PARTITION OF inbox FOR VALUES WITH (MODULUS {PARTITIONS}, REMAINDER {number})"
        )


def fill(execute, key):
    execute(
        f"INSERT INTO inbox (id, consumer, received_at, {', '.join(key)}) "
        f"SELECT n, 'credit', now(), {', '.join(VALUES[name] for name in key)} FROM generate_series(1, 10000) AS n"
    )


def generic_plan(execute, lookup):
    compiled = lookup.compile(dialect=postgresql.dialect(paramstyle="numeric_dollar"))
    execute("SET LOCAL plan_cache_mode = force_generic_plan")
    execute(f"PREPARE lookup AS {compiled}")
    plan = execute(f"EXPLAIN EXECUTE lookup({', '.join('NULL' for _ in compiled.params)})").scalars().all()
    execute("DEALLOCATE lookup")
    return "\n".join(plan)


@pytest.mark.parametrize("partitioned", [False, True], ids=["ordinary", "partitioned"])
@pytest.mark.parametrize("spec", [SPEC, EVERY_TYPE], ids=["one column", "composite"])
@pytest.mark.combine("spec", "partitioned")
def test_a_generic_plan_searches_the_unique_index_for_whole_keys(shop_on, spec, partitioned):
    shop = shop_on("postgresql", spec=spec)
    statements = shop.package.batches.STATEMENTS
    lookup = statements.lookups[statements.inbox.backends["postgresql"].database]
    key = [column.name for column in statements.key_columns]
    with shop.engine.connect() as connection:  # The rollback drops the copy.
        execute = connection.exec_driver_sql
        create_copy(execute, key, partitioned)
        execute("ANALYZE inbox")
        fill(execute, key)
        analyzed_when_empty = generic_plan(execute, lookup)
        execute("ANALYZE inbox")
        analyzed_when_full = generic_plan(execute, lookup)

    for plan in (analyzed_when_empty, analyzed_when_full):
        conditions = re.findall("Index Cond: (.*)", plan)
        assert len(conditions) == (PARTITIONS if partitioned else 1), plan
        for condition in conditions:
            assert all(re.search(rf"\b{name}\b", condition) for name in (*key, "consumer")), plan
            # The server would try every combination of the values of several arrays.
            assert condition.count("ANY") <= 1, plan
