"""An outbox on a real database, with its command line."""

import importlib
import json
from dataclasses import dataclass
from types import ModuleType
from uuid import uuid4

import sqlalchemy as sa

from inboxgen.runtime.support.queries import ago
from tests.support.command_line import Call

SECRET = "hunter2"


@dataclass
class Deployment:
    package: ModuleType
    engine: sa.Engine
    call: Call

    def module(self, name):
        return importlib.import_module(f"{self.package.__name__}.{name}")

    @property
    def table(self):
        return self.module("outbox").OUTBOX.table

    def run(self, *arguments):
        return self.call(self.package, self.engine.url, *arguments)

    def add(self, count=1, *, to="credits", key=SECRET, age=0, error=None):
        """Insert rows whose key, headers and body hold SECRET, and return their ids."""
        created_at = ago(self.engine.dialect.name, age)
        insert = sa.insert(self.table).values(
            aggregatetype=to,
            aggregateid=key,
            type="Credited",
            payload=json.dumps({"account": SECRET, "amount": 1}),
            headers=json.dumps({"token": SECRET}),
            created_at=created_at,
        )
        if error:
            insert = insert.values(error=error, failed=1, attempts=2, retry_at=created_at)
        ids = [str(uuid4()) for _ in range(count)]
        with self.engine.begin() as connection:
            connection.execute(insert, [{"id": message_id} for message_id in ids])
        return ids

    def ids(self):
        with self.engine.connect() as connection:
            return connection.scalars(sa.select(self.table.c.id).order_by(self.table.c.seq)).all()
