"""What the manual says about a procedure that returns a result on MySQL and MariaDB, and its remedies."""

from dataclasses import replace

import pytest
from sqlalchemy import NullPool, create_engine, text

from tests.runtime.claims.standalone.managed.conftest import standalone
from tests.runtime.guards.delivery import PROCESSED, rolled_back
from tests.runtime.guards.handlers import after_applying
from tests.runtime.guards.table_faults import alter_schema
from tests.support.generated import generated
from tests.support.servers import MYSQL_DIALECTS

FAIL = "SIGNAL SQLSTATE '45000'"
on_each_server = pytest.mark.parametrize("on", MYSQL_DIALECTS)


def call(counter, body, read, driver="pymysql"):
    """Deliver to a handler that applies the effect, calls a procedure, and passes its result to `read`."""
    name = f"settle{counter.message}"
    alter_schema(counter, [f"CREATE PROCEDURE {name}() BEGIN {body}; END"])
    url = counter.engine.url.set(drivername=f"{counter.on}+{driver}")
    handler = after_applying(lambda session: read(session.execute(text(f"CALL {name}()"))))
    return replace(counter, engine=create_engine(url, poolclass=NullPool)).deliver(handler)


def read_all(result):
    return result.all()


@on_each_server
@pytest.mark.parametrize("driver, module", [("pymysql", "pymysql"), ("mysqldb", "MySQLdb")])
@pytest.mark.parametrize("has_runtime", [False, True], ids=["standalone", "runtime"])
def test_an_error_is_noticed_only_before_the_result(on, driver, module, has_runtime, full_counter_on, caplog):
    pytest.importorskip(module)
    package = generated() if has_runtime else standalone(on)
    assert call(full_counter_on(on, package), f"SELECT 1; {FAIL}", read_all, driver) == PROCESSED
    assert "Error closing cursor" in caplog.text
    assert call(full_counter_on(on, package), f"{FAIL}; SELECT 1", read_all, driver) == rolled_back("OperationalError")
