"""Distinguishes the errors that a message causes from those of its environment."""

from dataclasses import dataclass

from ..claims.classifier import Classifier, Fault, Verdict
from ..claims.errors import AtomicityError, RefusedWithoutMarker
from ..decoding.errors import Undecodable
from ..support.error_causes import is_timeout_or_conflict
from .origins import is_own_error

_PERMANENT_ERRORS = (AtomicityError, RefusedWithoutMarker, Undecodable)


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
        if isinstance(error, _PERMANENT_ERRORS):
            return is_own_error(error, self.permanent_failure)
        return isinstance(error, self.permanent_failure)

    def is_misconfiguration(self, error: Exception) -> bool:
        """Return whether the session, engine or table was rejected."""
        is_rejection = isinstance(error, AtomicityError) and error.misconfigured
        return is_rejection and is_own_error(error, self.permanent_failure)

    def is_transient(self, error: Exception) -> bool:
        """Return whether the error is a temporary problem of the database."""
        return self.classifier.classify(error) is Verdict.TRANSIENT

    def is_unavailable(self, error: Exception) -> bool:
        """Return whether the database is unreachable, read-only or out of resources."""
        return self.classifier.diagnose(error) is Fault.UNAVAILABLE

    def is_not_applied(self, error: Exception) -> bool:
        """Return whether the handler reported that its effect did not happen."""
        return self.not_applied is not None and isinstance(error, self.not_applied)

    def has_age_limit(self, error: Exception) -> bool:
        """Return whether an uncounted error could recur for this message alone."""
        if self.is_not_applied(error):
            return True
        return is_timeout_or_conflict(self.classifier, error)
