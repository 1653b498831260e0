"""Decides which messages of a batch can be sent together, and collects the results.

A wave has one destination, and no key twice. The next wave starts only after the broker
has answered, so a message never overtakes a rejected one with the same key.
"""

from collections import defaultdict, deque
from collections.abc import Sequence

from .message import OutgoingMessage

Wave = list[OutgoingMessage]


class Waves:
    """The progress of one batch, whose messages are given oldest first."""

    def __init__(self, batch: Sequence[OutgoingMessage]) -> None:
        self.confirmed: list[OutgoingMessage] = []
        self.failed: list[tuple[OutgoingMessage, str]] = []
        self.stored: set[int] = set()  # each `seq` whose result is in the table
        self._batch = batch
        self._unsent = deque(_split(batch))
        self._failed_keys: dict[str, set[str]] = defaultdict(set)  # by destination

    def take(self) -> Wave:
        """Remove and return the next wave. It is empty at the end of the batch."""
        while self._unsent:
            wave = self._unsent.popleft()
            if failed_keys := self._failed_keys[wave[0].to]:
                wave = [message for message in wave if message.key not in failed_keys]
            if wave:
                return wave
        return []

    def record(self, wave: Wave, errors: Sequence[str | None]) -> None:
        """Record a publisher's results. Messages without one are the next wave."""
        for message, error in zip(wave, errors, strict=False):
            if error is None:
                self.confirmed.append(message)
                continue
            self.failed.append((message, error))
            if message.key is not None:
                self._failed_keys[message.to].add(message.key)
        if remainder := wave[len(errors) :]:
            self._unsent.appendleft(remainder)

    def unstored(self, messages: Sequence[OutgoingMessage]) -> list[OutgoingMessage]:
        """Return those of `messages` that have no result in the table yet."""
        return [message for message in messages if message.seq not in self.stored]

    def first_unstored(
        self, excluding: Sequence[OutgoingMessage]
    ) -> OutgoingMessage | None:
        """Return the batch's first other message that has no result in the table."""
        done = self.stored | {message.seq for message in excluding}
        rest = (message for message in self._batch if message.seq not in done)
        return next(rest, None)

    def failures_of(self, to: str) -> int:
        """Return how many messages to a destination have failed."""
        return sum(message.to == to for message, _ in self.failed)

    def skip(self, to: str) -> None:
        """Leave a destination's remaining messages to a later batch."""
        self._unsent = deque(wave for wave in self._unsent if wave[0].to != to)


def _split(batch: Sequence[OutgoingMessage]) -> list[Wave]:
    """Put the nth message of each key into the nth round of its exchange.

    A round has one wave for each destination.
    """
    if batch and batch[0].attempts:
        # Retries are sent alone, because a broker can reject a group for one member.
        return [[message] for message in batch]
    next_positions: dict[tuple[str, str], int] = {}
    exchanges = {to: _exchange_of(to) for to in {message.to for message in batch}}
    rounds: dict[tuple[int, str], dict[str, Wave]]
    rounds = defaultdict(lambda: defaultdict(list))
    for message in batch:
        exchange = exchanges[message.to]
        position = 0
        if message.key is not None:
            sequence = (exchange, message.key)
            position = next_positions.get(sequence, 0)
            next_positions[sequence] = position + 1
        rounds[position, exchange][message.to].append(message)
    # An exchange's rounds were created in the order of their positions.
    return [wave for waves in rounds.values() for wave in waves.values()]


def _exchange_of(to: str) -> str:
    """Return `EXCHANGE/` for `EXCHANGE/ROUTING_KEY`. Other destinations stand alone."""
    exchange, slash, _ = to.partition("/")
    return exchange + slash if exchange else to
