"""Distinguishes the errors that a message causes from those of its environment."""

from dataclasses import dataclass
from traceback import walk_tb
from types import FrameType

from ..classifier import Classifier, Verdict
from ..decoding.errors import Undecodable
from ..definition import Inbox
from ..errors import AtomicityError, RefusedWithoutMarker

_PERMANENT_ERRORS = (AtomicityError, RefusedWithoutMarker, Undecodable)
_RUNTIME_PREFIX = __name__.removesuffix("deliveries.causes")


@dataclass(frozen=True)
class Causes:
    """Answers questions about the error of an attempt.

    The exceptions that handlers raise are generated, so they are passed in.
    """

    classifier: Classifier
    permanent_failure: type[Exception]
    not_applied: type[Exception] | None = None  # only with external effects

    def is_permanent(self, error: Exception) -> bool:
        """Return whether a redelivery cannot fix the error."""
        if isinstance(error, self.permanent_failure):
            return True
        return isinstance(error, _PERMANENT_ERRORS) and self._is_own(error)

    def is_misconfiguration(self, error: Exception) -> bool:
        """Return whether the session, engine or table was rejected."""
        is_rejection = isinstance(error, AtomicityError) and error.misconfigured
        return is_rejection and self._is_own(error)

    def is_transient(self, error: Exception) -> bool:
        """Return whether the error is a temporary problem of the database."""
        return self.classifier.classify(error) is Verdict.TRANSIENT

    def is_not_applied(self, error: Exception) -> bool:
        """Return whether the handler reported that its effect did not happen."""
        return self.not_applied is not None and isinstance(error, self.not_applied)

    def has_age_limit(self, error: Exception) -> bool:
        """Return whether an uncounted error could recur for this message alone."""
        if self.is_not_applied(error):
            return True
        return self.classifier.is_timeout_or_conflict(error)

    def _is_own(self, error: Exception) -> bool:
        """Return False for the error of another inbox, which a handler has called.

        Inboxes that share an installed runtime share its exception classes. An error
        belongs to the innermost inbox in its traceback.
        """
        frames = [frame for frame, _ in walk_tb(error.__traceback__)]
        for frame in reversed(frames):
            if inbox := _inbox_of(frame):
                return inbox.classifier is self.classifier
            if package := _decoding_package_of(frame):
                return self.permanent_failure.__module__.startswith(f"{package}.")
        return True


def _inbox_of(frame: FrameType) -> Inbox | None:
    """Return the inbox that a runtime function holds in a variable or in `self`."""
    if not frame.f_globals.get("__name__", "").startswith(_RUNTIME_PREFIX):
        return None
    attributes = getattr(frame.f_locals.get("self"), "__dict__", {})
    values = (*frame.f_locals.values(), *attributes.values())
    # isinstance() would evaluate the application's lazy proxies.
    return next((value for value in values if type(value) is Inbox), None)


def _decoding_package_of(frame: FrameType) -> str | None:
    """Return the package of a generated `decoding` module, which holds no inbox."""
    names = frame.f_globals
    package, _, module = str(names.get("__name__")).rpartition(".")
    return package if module == "decoding" and "DECODER" in names else None
