"""On MySQL and MariaDB, a claim raises if its table could not reject a copy."""

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import BLOCK, CONSUME, RETURNED, write
from tests.runtime.claims.hold.drivers import ALL_DRIVERS, on
from tests.runtime.claims.hold.tables import NOTHING, new_tables

PARTITIONED = (
    "ALTER TABLE inbox DROP PRIMARY KEY, ADD PRIMARY KEY (id, message_id)",
    "ALTER TABLE inbox PARTITION BY KEY (message_id) PARTITIONS 3",
)


@pytest.fixture
def tables(driver, tmp_path):
    with new_tables(ALL_DRIVERS[driver][0], tmp_path) as tables:
        yield tables


@on("pymysql", "asyncmy-on-mysql")
@pytest.mark.parametrize(
    ("runtime", "form", "layout"), [("none", BLOCK, PARTITIONED), ("copy", CONSUME, ())], ids=["partitioned", "plain"]
)
def test_claims_raise_until_the_key_is_restored(app, tables, form, layout):
    (key,) = sa.inspect(tables.engine).get_unique_constraints("inbox")
    tables.execute(*layout, f"ALTER TABLE inbox DROP INDEX {key['name']}")
    for _ in range(2):
        with pytest.raises(app.package_of(form).AtomicityError, match="has lost its unique key") as raised:
            app.deliver(form)
        assert raised.value.misconfigured
    assert app.stored() == NOTHING
    tables.execute(f"ALTER TABLE inbox ADD UNIQUE {key['name']} ({', '.join(key['column_names'])})")
    assert [app.send(form, write) for _ in range(2)] == [((RETURNED,), "a", 1)] * 2
