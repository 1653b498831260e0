"""Implements `claim_*_batch`.

A batch has the same result as single claims of its distinct keys. Its markers can
commit only after the block that writes its items has finished.
"""

from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, TypeVar

from sqlalchemy import event
from sqlalchemy.orm import Session

from .caller_claim import claim, start_claims
from .errors import AtomicityError
from .hold import Hold
from .inbox import Inbox, Key

_Item = TypeVar("_Item")
# A batch's keys, by their stored values.
Keys = dict[tuple[Any, ...], Key]
# Claims many keys with each statement, if it can. It returns the new ones, and those
# that still need a single claim.
ClaimTogether = Callable[[Session, Hold, str, Keys], tuple[set[Key], list[Key]] | None]

_ENDED_IN_BLOCK = (
    "the session must not commit or roll back inside a claim_*_batch block, not even "
    "to a savepoint, because every item keeps its marker. Commit after the block, or "
    "raise. Run work that may be undone in service_session(session, SessionLocal). To "
    "commit in chunks, claim each chunk in its own block."
)
_FAILED_BLOCK = (
    "a claim_*_batch block has failed, so its markers may lack their writes. Roll "
    "back, and retry the transaction."
)


class OnlyInWithStatement:
    """A test such as `if claim_..._batch(...):` would apply every duplicate."""

    usage = ""

    def _reject(self, *_: object) -> Any:
        raise TypeError(f"use `{self.usage} claim_..._batch(session, pairs) as new:`")

    __bool__ = __len__ = __contains__ = __iter__ = __aiter__ = __await__ = _reject
    if not TYPE_CHECKING:  # A subclass replaces two of these.
        __enter__ = __exit__ = __aenter__ = __aexit__ = _reject


def first_of_each_key(inbox: Inbox, pairs: Iterable[Any]) -> dict[Key, Any]:
    """Return the item of each key's first copy, in the order of the pairs."""
    items: dict[Key, Any] = {}
    for pair in pairs:
        match pair:
            case (key, item) if isinstance(key, inbox.key_class):
                items.setdefault(key, item)
            case _:
                raise TypeError(
                    "claim_..._batch needs pairs of a key and an item, such as "
                    "`[(MessageKey(...), event) for event in events]`"
                )
    if not items and isinstance(pairs, Iterator):
        raise ValueError(
            "claim_..._batch got an empty iterator, which an earlier attempt may have "
            "read. Build a list of the pairs once, before the first attempt."
        )
    return items


@contextmanager
def claim_batch(
    inbox: Inbox,
    session: Session,
    consumer: str,
    items: dict[Key, _Item],
    together: ClaimTogether | None,
) -> Generator[list[_Item], None, None]:
    """Yield the items whose keys are new."""
    in_order = _in_lock_order(items)
    hold = start_claims(inbox, session)
    block = _Block(inbox, session, hold, has_items=bool(items))
    with hold.work(), block.guarded():
        new: set[Key] = set()
        rest = list(in_order.values())
        if together and (claimed := together(session, hold, consumer, in_order)):
            new, rest = claimed
        new.update(key for key in rest if claim(session, inbox, consumer, key))
        block.start_work(has_new_items=bool(new))
        if len(new) == len(items):
            yield list(items.values())
        else:
            yield [item for key, item in items.items() if key in new]


def _in_lock_order(keys: Iterable[Key]) -> Keys:
    """Batches in different orders would deadlock. Every release uses this one."""
    pairs = [(tuple(key.columns().values()), key) for key in keys]
    # A UUID has the order of its number, which Python compares much faster.
    pairs.sort(key=lambda pair: [getattr(value, "int", value) for value in pair[0]])
    in_order: Keys = {}
    for values, key in pairs:
        in_order.setdefault(values, key)
    return in_order


class _Block:
    """Refuses a commit or a rollback in the block, and a commit after it has failed."""

    def __init__(
        self, inbox: Inbox, session: Session, hold: Hold, *, has_items: bool
    ) -> None:
        self._inbox = inbox
        self._session = session
        self._hold = hold
        # The transaction or savepoint that has the markers.
        self._holder: Any = (
            session.get_nested_transaction() or session.get_transaction()
        )
        # A rollback to a savepoint that was set by then undoes the whole block.
        self._start: int | None = None
        self._has_items = has_items
        self._has_new_items = self._has_ended = False

    def start_work(self, *, has_new_items: bool) -> None:
        """Note that the claims have ended, and the application's block begins."""
        self._has_new_items = has_new_items
        self._start = self._hold.savepoints.now

    @contextmanager
    def guarded(self) -> Generator[None, None, None]:
        """Surround the claims and the application's block."""
        session, hold = self._session, self._hold
        event.listen(session, "before_commit", self._before_commit)
        event.listen(session, "after_rollback", self._after_rollback)
        try:
            yield
            is_intact = self._holder.is_active and hold.transaction.is_active
            if self._has_ended or (self._has_new_items and not is_intact):
                raise AtomicityError(_ENDED_IN_BLOCK)
        except BaseException as error:
            if self._has_items:
                self._require_rollback()
            if explained := hold.explain(error):
                raise explained  # noqa: B904
            raise
        finally:
            event.remove(session, "before_commit", self._before_commit)
            event.remove(session, "after_rollback", self._after_rollback)

    def _before_commit(self, session: Session) -> None:
        # The block may release the savepoints that it has set itself.
        if session.get_nested_transaction() in (None, self._holder):
            self._has_ended = True  # In case the block catches this error.
            raise AtomicityError(_ENDED_IN_BLOCK)

    def _after_rollback(self, _session: Session) -> None:
        self._has_ended = self._has_ended or self._has_new_items

    def _require_rollback(self) -> None:
        """Prevent the commit of the markers, or of later writes that lack them."""
        session = self._session
        if self._holder.is_active:
            self._hold.fail_work(_FAILED_BLOCK, self._start)
        elif session.in_transaction() and session.is_active:
            start_claims(self._inbox, session).fail(_FAILED_BLOCK, since=0)
