# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""The two ways to pass a batch to its handler: `batch: whole` and `batch: each`."""

from collections.abc import Callable
from typing import TypeVar

from sqlalchemy import Connection
from sqlalchemy.orm import Session

from ..inbox.definition import Codec
from ..inbox.markers import expect_none, store_result
from ..inbox.outcomes import Report
from ..sessions.flavor_sync import IS_ASYNC
from .chunk_sync import Chunk, Handling
from .progress import Outcomes

_S = TypeVar("_S", bound=Session)
_M = TypeVar("_M")
_R = TypeVar("_R")


class WholeBatch(Handling[_S, _M, None]):
    """Calls the handler once, with all messages of a chunk."""

    def __init__(self, handler: Callable[[_S, list[_M]], object]) -> None:
        self._handler = handler

    def handle(self, session: _S, connection: Connection, chunk: Chunk[_M]) -> None:
        """Run the handler. If it fails, half of the chunk is tried next."""
        chunk.before_handler(chunk.indexes, retry_size=len(chunk.indexes) // 2)
        messages = [chunk.progress.messages[index] for index in chunk.indexes]
        expect_none(chunk.inbox, self._handler(session, messages))
        chunk.after_handler(session, connection, chunk.indexes)
        session.flush()


class EachMessage(Handling[_S, _M, _R]):
    """Calls the handler once for each message. Without `codec`, it must return None."""

    def __init__(
        self, handler: Callable[[_S, _M], _R], codec: Codec[_R] | None = None
    ) -> None:
        self.codec = codec
        self._handler = handler
        self._results: dict[int, _R] = {}

    def handle(self, session: _S, connection: Connection, chunk: Chunk[_M]) -> None:
        """Run the handler. If it fails, the messages before are tried next."""
        progress = chunk.progress
        for succeeded, index in enumerate(chunk.indexes):
            chunk.before_handler([index], retry_size=succeeded)
            # An earlier handler may have changed loaded rows without the ORM.
            session.expire_all()
            result = self.call(index, session, progress.messages[index])
            if self.codec is None:
                expect_none(chunk.inbox, result)
            else:
                text = self.codec.dump(result)
                self._results[index] = result
                marker = chunk.inbox.values(progress.consumer, progress.keys[index])
                connection.execute(store_result(chunk.inbox, marker, text))
            chunk.after_handler(session, connection, [index])
            # Otherwise the next handler could overwrite a pending change. Check first
            # where even an empty flush starts a greenlet.
            if not IS_ASYNC or session.new or session.dirty or session.deleted:
                session.flush()

    def call(self, index: int, session: _S, message: _M) -> _R:
        """Call the handler for one delivery."""
        return self._handler(session, message)

    def reports(self, indexes: list[int]) -> Outcomes:
        """Add the handler's results, if it has any."""
        if self.codec is None:
            return super().reports(indexes)
        return {index: Report("processed", self._results[index]) for index in indexes}


def batch_of_one(
    handler: Callable[[_S, list[_M]], _R],
) -> Callable[[_S, _M], _R]:
    """Adapt the handler of `batch: whole` to a single delivery."""
    return lambda session, message: handler(session, [message])
