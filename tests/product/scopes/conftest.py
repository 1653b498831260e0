import asyncio
import logging

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.util import greenlet_spawn

from tests.product.scopes.application import package_for
from tests.product.scopes.programs import Inbox
from tests.product.scopes.run import Run
from tests.support.servers import POSTGRESQL_DRIVER

# Only one actor runs at a time, so one that waited for a connection would wait forever.
POOL = {"pool_size": 6, "max_overflow": -1}


@pytest.fixture
def run_scenario(postgresql_url):
    """Provide a function that runs a scenario on PostgreSQL, and returns its `Result`."""
    sync_engine = sa.create_engine(postgresql_url.set(drivername=POSTGRESQL_DRIVER), **POOL)
    async_engine = create_async_engine(postgresql_url.set(drivername="postgresql+asyncpg"), **POOL)
    observer_engine = sa.create_engine(sync_engine.url, isolation_level="AUTOCOMMIT", poolclass=sa.NullPool)
    with observer_engine.connect() as observer, asyncio.Runner() as runner:
        # Nothing crashes here, so commits need not wait for the disk.
        observer.exec_driver_sql(f'ALTER DATABASE "{postgresql_url.database}" SET synchronous_commit = off')
        observer.exec_driver_sql("CREATE TABLE effects (run text, name text)")
        observer.exec_driver_sql("CREATE INDEX ON effects (run)")
        package_for(Inbox(has_runtime=False, mode="managed"), is_async=False).Marker.__table__.create(observer)

        def run_scenario(scenario):
            if scenario.is_async:
                return runner.run(greenlet_spawn(Run(scenario, async_engine).check, observer))
            return Run(scenario, sync_engine).check(observer)

        yield run_scenario
        runner.run(async_engine.dispose())
    sync_engine.dispose()


@pytest.fixture(autouse=True)
def disable_logging():
    """Keep the log of deliberate failures from hiding the failing scenario."""
    logging.disable()
    yield
    logging.disable(logging.NOTSET)
