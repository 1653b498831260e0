from contextlib import ExitStack
from functools import cache

import pytest
import sqlalchemy as sa

from tests.conftest import missing
from tests.runtime.outbox.relay.table import Table, module
from tests.support import servers

SERVERS = {
    "postgresql": (servers.postgresql_database, servers.POSTGRESQL_DRIVER),
    "mysql": (servers.mysql_database, servers.MYSQL_DRIVER),
    "mariadb": (servers.mariadb_database, servers.MARIADB_DRIVER),
}


def on(*databases):
    return pytest.mark.parametrize("table", databases, indirect=True)


@pytest.fixture(scope="module")
def shared_table(tmp_path_factory):
    """Provide a function that returns the module's table on a kind of database."""
    with ExitStack() as stack:

        @cache
        def create_table(name):
            if name in SERVERS:
                create, driver = SERVERS[name]
                try:
                    url = stack.enter_context(create()).set(drivername=driver)
                except servers.NoServer as error:
                    missing(str(error))
            else:
                url = f"sqlite:///{tmp_path_factory.mktemp('relay')}/shop.sqlite"
            table = Table(sa.create_engine(url))
            stack.callback(table.engine.dispose)
            table.table.metadata.create_all(table.engine)
            return table

        yield create_table


@pytest.fixture(params=["sqlite", *SERVERS])
def table(request, shared_table):
    table = shared_table(request.param)
    table.execute(table.table.delete())
    return table


@pytest.fixture(autouse=True)
def tune(monkeypatch):
    """Keep the relay's time limits from expiring on a slow machine, and provide a function that sets others."""

    def tune(**constants):
        for name, value in constants.items():
            monkeypatch.setattr(module("_core.outbox.relay_sync"), name, value)

    tune(_BATCH_SECONDS=600, _SLOW_FAILURE_SECONDS=600, _PAUSE_SECONDS=600, _MIN_RECONNECT_SECONDS=0.01)
    return tune
