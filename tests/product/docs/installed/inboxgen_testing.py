"""Stand in for the distribution `inboxgen-testing`, which a reader of the guides has installed."""

from inboxgen.testing import assert_applied_once

__all__ = ["assert_applied_once"]
