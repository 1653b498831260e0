"""Run a revision in this process, and make one of its statements fail."""

from pathlib import Path
from types import ModuleType

from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy import Engine, event

FAILURE = "SELECT nothing FROM no_such_table"


def revision(path: Path) -> ModuleType:
    module = ModuleType("revision")
    exec(compile(path.read_text(encoding="utf-8"), str(path), "exec"), module.__dict__)
    return module


def run(module: ModuleType, direction: str, engine: Engine, fails_at: int | None = None) -> int:
    """Run one direction and return its number of statements. With `fails_at`, that statement fails instead."""
    executed = []

    def count_or_fail(connection, cursor, statement, parameters, context, many):
        executed.append(statement)
        return (FAILURE if len(executed) - 1 == fails_at else statement), parameters

    with engine.connect() as connection:
        event.listen(connection, "before_cursor_execute", count_or_fail, retval=True)
        context = MigrationContext.configure(connection)
        # Mirror Alembic's run_migrations on databases without transactional DDL.
        alone = not context.impl.transactional_ddl
        with context.begin_transaction(_per_migration=alone), Operations.context(context):
            getattr(module, direction)()
            if len(executed) == fails_at:  # in place of Alembic's update of its version
                connection.exec_driver_sql(FAILURE)
    return len(executed)
