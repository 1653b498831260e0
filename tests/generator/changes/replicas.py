"""Deliver messages with the code of one release, on either runtime."""

from dataclasses import dataclass
from pathlib import Path

import pytest
from sqlalchemy import URL

from tests.generator.changes.instance import deliver
from tests.support.forks import call


@dataclass(frozen=True)
class Replicas:
    """The code of one release, on a database that it shares with another release."""

    root: Path
    url: URL

    def deliver(self, *messages: str) -> list[str]:
        """Deliver messages, and return the name of each outcome or error."""
        return call(deliver, self.root, self.url, messages)


def on_both_runtimes(*, copy: str, none: str) -> pytest.MarkDecorator:
    """Run a test with each runtime on the named engines."""
    engines = {"copy": copy.split(), "none": none.split()}
    cases = [(runtime, engine) for runtime in engines for engine in engines[runtime]]
    return pytest.mark.parametrize(("runtime", "url"), cases, indirect=["url"])
