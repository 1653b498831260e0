"""A DBOS workflow with one transaction. The message id is the workflow id.

Two defaults are changed in DBOS's favor, to match the other tools: the isolation level, and the pool's ping.
"""

from contextlib import suppress

from dbos import DBOS, SetWorkflowID, SQLAlchemyDatasource

from tests.benchmarks.peers.handler import handle
from tests.benchmarks.peers.tools.plain import NoInbox


class Dbos(NoInbox):
    retries = 0

    def start(self):
        # DBOS 3.9 has no admin server, and contacts its Conductor service only if it is given a key.
        DBOS(
            config={
                "name": "benchmark",
                "application_version": "1",
                "executor_id": self.setup.instance,
                "system_database_url": self.setup.url,
                "db_engine_kwargs": {"pool_pre_ping": False},
                "enable_otlp": False,
            }
        )
        datasource = SQLAlchemyDatasource.create(self.setup.url, engine=self.engine)

        @datasource.transaction(isolation_level="READ COMMITTED")
        def write(message):
            handle(datasource.sql_session(), message)

        @DBOS.workflow()
        def consume(message):
            for _ in range(self.retries):
                with suppress(RuntimeError):
                    return write(message)
            return write(message)

        self._consume = consume
        DBOS.launch()  # also creates the tables, and recovers this executor's workflows

    def deliver(self, message):
        with SetWorkflowID(message["id"]):
            self._consume(message)


class DbosWithRetries(Dbos):
    retries = 3
