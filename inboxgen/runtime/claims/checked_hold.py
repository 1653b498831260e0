"""The hold where the database cannot refuse a commit by a procedure or the driver.

Before its own COMMIT, the hold looks for its marker, which a rollback would have
removed. If another commit has stored the marker and the work then fails, it deletes the
marker, so that the message is repeated instead of lost.
"""

from collections.abc import Iterable, Mapping
from contextlib import closing
from dataclasses import dataclass
from typing import Any

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from .errors import AtomicityError
from .hold import Hold
from .hold_statements import ENDED, UNSTREAMED, Send
from .inbox import Inbox
from .shared_state import HOLD

SET_WITNESS = f"SAVEPOINT {HOLD}"
RELEASE_WITNESS = f"RELEASE SAVEPOINT {HOLD}"
_OTHER_CAUSES = (
    "The work must also not delete its marker, or change the database with USE."
)
_ESCAPED = (
    "a procedure or the driver committed a part of the work, which then failed. The "
    "marker has been deleted, so a redelivery repeats that part. Remove that commit."
)


@dataclass
class OwnMarker:
    """A marker that this transaction has inserted."""

    inbox: Inbox
    values: dict[str, object]  # The key and the id. A rollback does not free an id.
    time: int  # See `Savepoints.now`.
    # The keys of the other markers that were inserted before its work began.
    companions: list[dict[str, object]]
    # Execution options with the claim's schema map, which the work can replace.
    options: dict[str, Any]
    # True once no commit can have split its work. A rollback then never deletes it.
    has_all_work: bool = False


class CheckedHold(Hold):
    """Repairs what it cannot prevent. MySQL and MariaDB use it as it is."""

    def __init__(self, inbox: Inbox, connection: sa.Connection) -> None:
        super().__init__(inbox, connection)
        self._markers: list[OwnMarker] = []
        self._has_witness = self._has_deleted = False

    def keep(
        self, inbox: Inbox, statement: sa.Executable, row: Mapping[str, object]
    ) -> None:
        """Remember a new marker. A claim that updates one has only a savepoint."""
        if statement is not inbox.backend(self._dialect).claim:
            self.take()
            return
        values = {column.name: row[column.name] for column in inbox.unique_key}
        values[inbox.id] = self._new_id or self._read_id(inbox, values)
        schemas = self.connection.get_execution_options().get("schema_translate_map")
        options = {"schema_translate_map": schemas, **UNSTREAMED}
        self._markers.append(OwnMarker(inbox, values, self.savepoints.now, [], options))
        self._note_taken()

    def add_companions(self, keys: Iterable[dict[str, object]]) -> None:
        """Let these markers share the fate of the newest one."""
        if self._markers:
            self._markers[-1].companions.extend(keys)

    def complete_savepoint(self) -> None:
        """Raise if the savepoint's markers are gone. Otherwise let its RELEASE succeed.

        A failed RELEASE after an escaped commit would repeat the work each time.
        """
        name, time = self.savepoints.innermost
        markers = [marker for marker in self._markers if marker.time >= time]
        if not markers:
            return
        is_whole = self._release_if_set(name)
        if not is_whole:  # A commit or a rollback has ended the savepoint.
            self._knows_end_of_work = True
            is_whole = self._has_nothing_to_commit()
            if not _is_stored(self.connection, markers[-1]):
                self.reject(ENDED)
        self._try(f"SAVEPOINT {name}")
        for marker in markers:
            marker.has_all_work |= is_whole

    def explain(self, error: BaseException) -> AtomicityError | None:
        """Report an escaped commit, which is otherwise silent."""
        if not self._has_deleted or not isinstance(error, Exception):
            return None
        explained = AtomicityError(_ESCAPED)
        explained.__context__ = error
        return explained

    def _send_claim(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        row_count = self._send(send, cursor, sql, context)
        self._new_id = cursor.lastrowid
        return row_count

    def _read_id(self, inbox: Inbox, key: Mapping[str, object]) -> object:
        """Ask for the id of a marker, if the driver has not reported it."""
        return self.connection.scalar(inbox.backend(self._dialect).find, key)

    def _release_if_set(self, savepoint: str) -> bool:
        return self._try(f"RELEASE SAVEPOINT {savepoint}")

    def _has_nothing_to_commit(self) -> bool:
        """MySQL accepts this statement only if no transaction is open."""
        return self._try("SET TRANSACTION READ WRITE")

    def _try(self, sql: str) -> bool:
        """Execute a statement beneath SQLAlchemy, and return whether it succeeded."""
        try:
            with closing(self._dbapi.cursor()) as cursor:
                cursor.execute(sql)
        except self._dialect.loaded_dbapi.Error:
            return False  # After a disconnect, SQLAlchemy's next statement raises.
        except BaseException:
            self.connection.invalidate()  # The reply may be unread.
            raise
        return True

    def _after_leaving(self) -> None:
        if not (self._markers and _is_stored(self.connection, self._markers[0])):
            self._mistake = ENDED

    def _take(self) -> None:
        self.connection.exec_driver_sql(SET_WITNESS, None, UNSTREAMED)
        self._has_witness = True

    def _release(self) -> None:
        if not self._has_witness:
            if not self._has_first_marker():
                raise AtomicityError(f"{ENDED} {_OTHER_CAUSES}")
        elif not self._is_temporary:  # Otherwise an enclosing savepoint is the witness.
            self.connection.exec_driver_sql(RELEASE_WITNESS, None, UNSTREAMED)
        self._has_witness = False

    def _has_first_marker(self) -> bool:
        return _is_stored(self.connection, self._markers[0])

    def _commit(self) -> None:
        self.release()
        self._markers.clear()  # A COMMIT that raises may still have stored everything.
        self._dbapi.commit()

    def _undo(self, since: int) -> None:
        super()._undo(since)
        while self._markers and self._markers[-1].time >= since:
            self._markers.pop()
        self._has_witness = self._has_witness and self.is_taken

    def _rollback(self) -> None:
        super()._rollback()
        markers = [marker for marker in self._markers if not marker.has_all_work]
        self._markers = []
        # Otherwise the application may have sent its own, final commit on the driver.
        if markers and (self._knows_end_of_work or self._open_work):
            self._delete_survivors(markers)

    def _delete_survivors(self, markers: list[OwnMarker]) -> None:
        """Delete each marker that has survived the rollback."""
        # The claim's own Connection is ending its transaction, and refuses statements.
        with self.suspended() as pooled:
            connection = sa.Connection(self.connection.engine, pooled)
            try:
                # Read first, because the DELETE of a missing row would lock a gap.
                survivors = self._find_survivors(connection, markers)
                for marker in survivors:
                    _delete(connection, marker)
                if survivors:
                    self._commit_deletion(connection)
                    self._has_deleted = True
            finally:
                connection.rollback()

    def _find_survivors(
        self, connection: sa.Connection, markers: list[OwnMarker]
    ) -> list[OwnMarker]:
        try:
            return [marker for marker in markers if _is_stored(connection, marker)]
        except DBAPIError as error:  # It must not replace the work's error.
            self.inbox.log.warning(
                "could not check that the rollback removed the marker: %s", error.orig
            )
            return []

    def _commit_deletion(self, connection: sa.Connection) -> None:
        connection.commit()


def _delete(connection: sa.Connection, marker: OwnMarker) -> None:
    connection.execution_options(**marker.options)
    connection.execute(marker.inbox.delete_own, marker.values)
    if marker.companions:
        connection.execute(marker.inbox.delete_by_key, marker.companions)


def _is_stored(connection: sa.Connection, marker: OwnMarker) -> bool:
    query, values, options = marker.inbox.find_own, marker.values, marker.options
    return connection.scalar(query, values, execution_options=options) is not None
