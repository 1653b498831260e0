"""Extra columns on SQL Server, which counts a string's length in UTF-16 code units."""

import pytest

from tests.runtime.claims.extra_columns.harness import EVERY_CONSUMER, SPEC, WAYS, Deliverer
from tests.runtime.claims.extra_columns.values import STORED
from tests.support.generated import generated

VALUES = [*STORED, ("😀" * 12, "😀" * 6), ("a" + "😀" * 12, "a" + "😀" * 5)]


@pytest.mark.parametrize("dialects", ["mssql", "mssql, postgresql"])
@pytest.mark.parametrize("way", WAYS)
def test_every_value_is_stored(way, dialects, driver, new_bench):
    spec = SPEC.replace("postgresql, sqlite, mysql, mariadb", dialects)
    bench = new_bench(driver, generated(spec + EVERY_CONSUMER))
    inbox = Deliverer(bench.sessions().kw["bind"], way, spec=spec)
    keys = [inbox.key(value) for value, _ in VALUES]
    assert inbox.deliver(*keys, inbox.key("other", keys[0].message_id)) == [True] * len(keys) + [False]
    assert inbox.stored(*keys) == [text for _, text in VALUES]
