"""Make each transaction of a test the work of a message.

A claim in a `with session.begin():` block precedes the first statement, and the test's commit ends that block. Most
tests roll back instead. The hold must then have been willing to commit, or a real delivery would have failed.

Connection's methods are wrapped, because with a listener, SQLAlchemy would take other paths than in most applications.
"""

from contextlib import closing, contextmanager
from importlib import import_module
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy import testing
from sqlalchemy.dialects import sqlite
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session
from sqlalchemy.testing.asyncio import _maybe_async as run_with_driver
from sqlalchemy.util import await_only

from tests.runtime.claims.compliance.child.results import name_of
from tests.runtime.claims.compliance.differences import DDL_IN_CLAIM
from tests.support.servers import MYSQL_DIALECTS


def pytest_addoption(parser):
    parser.addoption("--package", help="the generated package that claims")


def pytest_configure(config):
    if config.option.dburi[0].startswith("sqlite"):
        attach_markers(import_module(config.option.package))


def attach_markers(package):
    """Give each SQLite connection the inbox's table, in a schema where the reflection tests do not look."""
    table = package.Marker.__table__.to_metadata(sa.MetaData(), schema="markers")

    @sa.event.listens_for(sa.Pool, "connect")
    def attach(driver, _record):
        with closing(driver.cursor()) as cursor:
            cursor.execute("ATTACH ':memory:' AS markers")
            for statement in (sa.schema.CreateTable(table), *map(sa.schema.CreateIndex, table.indexes)):
                cursor.execute(str(statement.compile(dialect=sqlite.dialect())))


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem):
    ends_before_ddl = testing.db.name in MYSQL_DIALECTS and name_of(pyfuncitem.nodeid) != DDL_IN_CLAIM
    work = Work(import_module(pyfuncitem.config.option.package), ends_before_ddl)
    with pytest.MonkeyPatch.context() as patch:
        for name in ("execute", "scalar", "exec_driver_sql"):
            call_before(patch, name, work.before_statement)
        call_before(patch, "_commit_impl", work.end)
        call_before(patch, "_rollback_impl", work.end_without_commit)
        try:
            result = yield
        finally:
            pyfuncitem.user_properties.append(("claims", work.claims))
            for connection in list(work.blocks):
                run_with_driver(work.end_without_commit, connection)
    if work.refusals:
        raise work.refusals[0]
    return result


def call_before(patch, name, function):
    """Make a method of Connection call `function` first, with the connection and any statement."""
    original = getattr(sa.Connection, name)

    def method(connection, *arguments, **options):
        function(connection, *arguments[:1])
        return original(connection, *arguments, **options)

    patch.setattr(sa.Connection, name, method)


class Work:
    """The claims of one test."""

    def __init__(self, package, ends_before_ddl):
        self.package = package
        self.ends_before_ddl = ends_before_ddl
        self.hold_of = import_module(f"{package.__name__}._core.claims.hold").hold_of
        self.blocks = {}  # The open `session.begin()` block of each connection.
        self.claims = 0
        self.refusals = []  # They are raised after the test, so that its rollback still happens.
        self.is_in_inbox = False

    def before_statement(self, connection, statement):
        is_initializing_dialect = not connection._allow_autobegin
        if self.is_in_inbox or is_initializing_dialect or connection.closed or connection.invalidated:
            return
        if self.ends_before_ddl and isinstance(statement, sa.schema.ExecutableDDLElement):
            if connection in self.blocks:
                self.end(connection)
                connection.connection.commit()  # The DDL would commit too.
        elif not self.hold_of(connection):
            self.claim(connection)

    def claim(self, connection):
        if not connection.in_transaction():
            connection.begin()
        session = Session(connection, join_transaction_mode="rollback_only")
        self.blocks[connection] = session.begin().__enter__()
        key = self.package.MessageKey(message_id=uuid4().hex)
        with self.in_inbox():
            if connection.dialect.is_async:
                async_session = AsyncSession(sync_session_class=lambda **_: session)
                is_new = await_only(self.package.claim_credit(async_session, key))
            else:
                is_new = self.package.claim_credit(session, key)
        assert is_new
        self.claims += 1

    def end(self, connection):
        """Leave the block. Its session has only joined the connection's transaction, which therefore stays open."""
        if block := self.blocks.pop(connection, None):
            with self.in_inbox():
                block.__exit__(None, None, None)

    def end_without_commit(self, connection):
        """Leave the block, and note any error that the hold would raise at a commit."""
        if not (block := self.blocks.get(connection)):
            return
        try:
            hold = self.hold_of(connection)
            hold.check()  # The block would check this too, but then roll back within the test's own rollback.
            self.end(connection)
            with self.in_inbox():
                hold.release()
        except Exception as error:
            self.refusals.append(error)
            self.blocks.pop(connection, None)
            block.session.close()

    @contextmanager
    def in_inbox(self):
        """Keep the inbox's own statements from starting another claim."""
        self.is_in_inbox = True
        try:
            yield
        finally:
            self.is_in_inbox = False
