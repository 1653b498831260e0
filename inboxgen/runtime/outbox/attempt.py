"""The sending of one wave, which the relay and its watchdog both see.

Until the watchdog hands an attempt back, the relay changes only its `errors`.
"""

from dataclasses import dataclass, field

from .store import Store
from .waves import Wave, Waves


@dataclass(slots=True)
class Attempt:
    """A wave that is being sent, and the batch that it belongs to."""

    store: Store
    waves: Waves
    wave: Wave
    claimed_at: float  # when the batch's claim began or was last renewed
    # Whether the messages go out one by one, so that `errors` grows meanwhile.
    is_serial: bool
    errors: list[str | None] = field(default_factory=list[str | None])
    has_claim: bool = True
    is_renewing: bool = False  # stays set after an error
    is_given_up: bool = False
    _recorded: int = 0

    def record_progress(self) -> Wave:
        """Pass the new results to the batch, and return the messages in flight."""
        start, end = self._recorded, len(self.errors)
        if end > start:
            self.waves.record(self.wave[start:end], self.errors[start:end])
            self._recorded = end
        return self.wave[end : end + 1] if self.is_serial else self.wave[end:]

    def record_end(self) -> None:
        """Pass the remaining results to the batch, and any unsent messages."""
        if rest := self.wave[self._recorded :]:
            self.waves.record(rest, self.errors[self._recorded :])
