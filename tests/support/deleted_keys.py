"""Upgrade the text of a spec from before 0.24, as that release's changelog says."""

import re

# The earlier releases wrote these lines into a new spec.
DELETED_LINE = re.compile(r"^(on_lock_timeout: raise|app: \{scoped_sessions: false\}).*\n", re.MULTILINE)


def without_deleted_keys(spec):
    return DELETED_LINE.sub("", spec)
