"""Keeps the blocks on one session nested, even if tasks or threads share it."""

from collections.abc import Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar

from sqlalchemy.orm import Session

from ..claims.caller_claim import OPEN_BLOCKS, reject_foreign_block


@contextmanager
def innermost_block(session: Session) -> Generator[None, None, None]:
    """Register a block, unless the session's innermost open block does not enclose it.

    Otherwise one block's rollback would undo the other's writes, but not its marker.
    """
    reject_foreign_block(session)
    open_blocks: list[ContextVar[bool]] = vars(session).setdefault(OPEN_BLOCKS, [])
    is_inside = ContextVar("is_inside_block", default=False)
    token = is_inside.set(True)
    open_blocks.append(is_inside)
    try:
        yield
    finally:
        open_blocks.remove(is_inside)
        with suppress(ValueError):  # the block can end in another context
            is_inside.reset(token)
