"""Concurrent, overlapping batches apply every message exactly once, even if a process dies."""

import json
import subprocess
import sys
from collections import Counter

import pytest

from tests.runtime.batches.concurrent_workers import names
from tests.runtime.batches.shop import Shop
from tests.support.generated import ROOT, environment
from tests.support.warm_start import warm


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork")
def test_overlapping_batches_apply_each_message_once(shop: Shop) -> None:
    url = shop.engine.url.render_as_string(hide_password=False)
    command = [sys.executable, "-m", "tests.runtime.batches.concurrent_workers", shop.package.__name__, url, shop.batch]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, cwd=ROOT, env=warm(environment()), check=True)
    outcomes = [Counter(json.loads(line)) for line in done.stdout.splitlines()]
    assert len(outcomes) == 4
    total = sum(outcomes, Counter[str]())
    assert set(total) == {"PROCESSED", "DUPLICATE"}
    assert total["PROCESSED"] == sum(shop.credits.values())
    messages = names(shop.batch, 60)
    shop.deliver(messages)
    assert shop.processed_exactly(messages)
