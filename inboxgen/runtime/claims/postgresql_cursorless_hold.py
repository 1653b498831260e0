"""PostgreSQL's hold with `hold_cursor: false`."""

import re
from contextlib import closing
from typing import Any

import sqlalchemy as sa

from .checked_hold import CheckedHold
from .hold_statements import Send
from .postgresql import require_reply_in_step

_MAY_SWITCH = re.compile(
    r'(?i)set_config|SET\s+(\w+\s+)?"?(all|role|schema|search_path)\b'
)
_READ = "SELECT current_setting('role'), current_setting('search_path')"
_HAS_NOT_WRITTEN = "SELECT txid_current_if_assigned() IS NULL"
_SWITCH = sa.text(
    "SELECT set_config('role', :role, true), set_config('search_path', :path, true)"
)


class CursorlessHold(CheckedHold):
    """Follows MySQL's rule."""

    # The claim's role and search path, once a statement may have changed them.
    _claimed_with: tuple[str, ...] = ()

    def resume_after_rejection(self) -> bool:
        """Return False, because every error aborts the transaction."""
        return False

    def _send(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Read the role and the path before the work first selects its tenant."""
        if not self._markers:
            self._claimed_with = ()
        elif not self._claimed_with and _MAY_SWITCH.search(sql):
            # SQLAlchemy is in the middle of the work's statement.
            with closing(self._dbapi.cursor()) as own:
                own.execute(_READ)
                self._claimed_with = tuple(own.fetchone())
        return super()._send(send, cursor, sql, context)

    def _send_claim(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Leave the id to be read, because no driver reports it."""
        return self._send(send, cursor, sql, context)

    def _release_if_set(self, savepoint: str) -> bool:
        """Try it in another savepoint, because an error aborts the transaction."""
        self._try("SAVEPOINT inboxgen_attempt")
        is_set = super()._release_if_set(savepoint)
        if not is_set:
            self._try("ROLLBACK TO inboxgen_attempt")
        return is_set

    def _has_nothing_to_commit(self) -> bool:
        return bool(self.connection.exec_driver_sql(_HAS_NOT_WRITTEN).scalar())

    def _release(self) -> None:
        if self._dialect.driver == "pg8000":
            require_reply_in_step(self.connection, self._dbapi)
        super()._release()

    def _has_first_marker(self) -> bool:
        """Look with the claim's role and path. Deferred triggers need the work's."""
        if not self._claimed_with:
            return super()._has_first_marker()
        current = tuple(self.connection.exec_driver_sql(_READ).one())
        if current == self._claimed_with:
            return super()._has_first_marker()
        self._switch(*self._claimed_with)
        is_stored = super()._has_first_marker()
        self._switch(*current)
        return is_stored

    def _switch(self, role: str, path: str) -> None:
        self.connection.scalar(_SWITCH, {"role": role, "path": path})
