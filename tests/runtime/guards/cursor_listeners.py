"""An application's listeners that run a statement of their own on the cursor of each write."""

from contextlib import contextmanager

from sqlalchemy import Engine, event

ONE_ROW = "SELECT 1"
NO_ROWS = "SELECT 1 FROM (SELECT 1 AS one) AS single WHERE 1 = 0"


def reusing_the_cursor(sql):
    def listener(_connection, cursor, _statement, _parameters, context, _executemany):
        if (context.isinsert or context.isupdate) and not cursor.description:
            cursor.execute(sql)
            if cursor.description:
                cursor.fetchall()

    return listener


@contextmanager
def listening(name, listener, **options):
    event.listen(Engine, name, listener, **options)
    try:
        yield
    finally:
        event.remove(Engine, name, listener)
