"""Implements `begin`, the block around a claim.

`session.begin()` raises after a query, and a commit before it would end a tenant's SET.
So this block continues the open transaction, by the rules of request_session.py.
"""

from functools import partial

from sqlalchemy.orm import Session

from .begin_block import has_claimed
from .claim import BEFORE_CLAIM
from .request_session import GivenSession, is_unreserved


class RouteBlock(GivenSession):
    """A `with` statement on the session's transaction, which may have begun earlier."""

    def enter(self, session: Session) -> None:
        """Begin the statement. Open no connection: the block may select a tenant."""
        needed = self._take_earlier_work()
        self._root = self.begin(session, is_simulated=False).__enter__()
        if needed:
            vars(self._root)[BEFORE_CLAIM] = partial(self._require, needed)

    def exit(self, _session: Session, error: BaseException | None) -> None:
        """End the statement, which commits unless there is an error."""
        vars(self._root).pop(BEFORE_CLAIM, None)
        self._root.__exit__(error and type(error), error, error and error.__traceback__)
        if error is None:
            self.note_commit()

    def _may_end(self, session: Session) -> bool:
        # Under a rollback fixture, the connection still has an earlier block's claim.
        return is_unreserved(session) and not has_claimed(session)
