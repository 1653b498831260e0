"""Identifies webhook requests that are stored before their keys are known.

Many headers change when a request is resent, so they must not be part of its identity.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass

from .headers import producer_headers, read_headers, write_headers
from .paths import Paths

# Senders and proxies change these headers with each request.
_PER_REQUEST = re.compile(
    r"attempt|retry|delivery-count|timestamp|^date$|content-length"
    r"|trace|^b3$|^x-b3-|baggage|request-(id|start)|forwarded|real-ip|^x-envoy-|^cf-"
)


@dataclass(frozen=True)
class ByPaths:
    """Uses only the metadata that the spec's paths read."""

    paths: Paths
    keeps_crashed_rows = False

    def parts(self, headers: Mapping[str, object]) -> Mapping[str, object]:
        """Return what distinguishes requests that have the same body and no key."""
        return {"paths": self.paths.metadata(read_headers(write_headers(headers), b""))}


@dataclass(frozen=True)
class ByStableHeaders(ByPaths):
    """Also uses the headers from which a user's decoder may take the key."""

    # The headers that mark a part of a request, after the decoder has finished.
    part_headers: tuple[str, ...] = ()
    # The attempts may be simultaneous copies, which still have to find the row.
    keeps_crashed_rows = True

    def parts(self, headers: Mapping[str, object]) -> Mapping[str, object]:
        """Return what distinguishes requests that have the same body and no key."""
        in_paths = super().parts(headers)
        if any(name in headers for name in self.part_headers):
            return in_paths
        sent = producer_headers(headers)
        stable = {name: sent[name] for name in sent if not _PER_REQUEST.search(name)}
        return {**in_paths, "headers": [write_headers(stable)]}
