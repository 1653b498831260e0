"""Recognizes the modules of every inbox in this process, whether copied or installed.

Each inbox can have a copy of its own, so the name of this copy is not enough.
"""

import re
import sys

_INSTALLED = re.compile(r"inboxgen[._]runtime\.(.+)")


def name_in_core(module: str) -> str | None:
    """Return a name such as `core.hold`, or None if the module is not an inbox's."""
    if installed := _INSTALLED.fullmatch(module):
        return installed[1]
    package, _, name = module.rpartition("._core.")
    if not package:
        return None
    # An application can have a `_core` too. An inbox of any release has this name,
    # unless its package has been unloaded, which leaves its listeners behind.
    classifier = sys.modules.get(f"{package}.classifier")
    is_inbox = "Verdict" in getattr(classifier, "__dict__", ())  # This runs no hook.
    return name if is_inbox or f"{package}._core" not in sys.modules else None
