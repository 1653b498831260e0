"""Provoke deadlocks, lock timeouts and connection failures on any server."""

from concurrent.futures import ThreadPoolExecutor

from sqlalchemy import URL

from tests.databases.classifier.connections import Connection, connect

NO_CONNECTION = {
    "refused": {"port": 1},
    "database": {"database": "no_such_database"},
    "user": {"username": "no_such_user", "password": "x"},
}


def deadlock(connection: Connection, other: Connection) -> BaseException | None:
    """Deadlock two transactions on rows of `inbox`, and return the victim's error."""
    update = "UPDATE inbox SET size = coalesce(size, 0) + 1 WHERE id = {}"
    for session, row in ((connection, 1), (other, 2)):
        session.run("BEGIN")
        session.run(update.format(row))
    with ThreadPoolExecutor(1) as thread:
        waiting = thread.submit(connection.run, update.format(2))
        try:
            other.run(update.format(1))
        except Exception as error:
            other.run("ROLLBACK")
            waiting.result()
            victim: BaseException | None = error
        else:
            other.run("ROLLBACK")
            victim = waiting.exception()
    connection.run("ROLLBACK")
    return victim


def lock_wait(connection: Connection, other: Connection, insert: str) -> BaseException:
    """Return the error of a transaction that times out waiting for another's key."""
    other.run("BEGIN")
    other.run(insert)
    error = connection.fails(insert)
    other.run("ROLLBACK")
    return error


def no_connection(url: URL, how: tuple[str, str], problem: str) -> BaseException:
    """Return the connection error for one of the causes in NO_CONNECTION."""
    try:
        with connect(url.set(**NO_CONNECTION[problem]), *how):  # type: ignore[arg-type]
            pass
    except Exception as error:
        return error
    raise AssertionError(f"connected in spite of {problem}")
