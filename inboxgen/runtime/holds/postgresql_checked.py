"""PostgreSQL's hold with `hold_cursor: false`."""

from typing import Any

from .checked import CheckedHold
from .watch import Send


class CursorlessHold(CheckedHold):
    """Follows MySQL's rule."""

    def resume_after_rejection(self) -> bool:
        """Return False, because every error aborts the transaction."""
        return False

    def _send_claim(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Leave the id to be read, because no driver reports it."""
        return self._send(send, cursor, sql, context)
