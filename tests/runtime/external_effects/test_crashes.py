"""A worker that is killed at any step, or stalls past its lease, loses no message and hides no call."""

import os
import signal
import subprocess
import sys
import time

import pytest

from tests.runtime.external_effects.crashing_workers import STEPS, STOPPED
from tests.runtime.external_effects.harness import ExternalInbox
from tests.support.generated import ROOT, environment
from tests.support.warm_start import warm

# For a crash at each step: the outcome of the redelivery, and the total number of calls.
EXPECTED_RESULTS = {
    "retry": [("PROCESSED", 1), ("PROCESSED", 1), ("PROCESSED", 2), ("PROCESSED", 2), ("DUPLICATE", 1)],
    "park": [("PROCESSED", 1), ("PARKED", 0), ("PARKED", 1), ("PARKED", 1), ("DUPLICATE", 1)],
    "fail": [("PROCESSED", 1), ("PARKED", 0), ("PARKED", 1), ("PARKED", 1), ("DUPLICATE", 1)],
}


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork and SIGSTOP")
def test_crash_at_each_step_is_recovered(inbox: ExternalInbox, caplog: pytest.LogCaptureFixture) -> None:
    url = inbox.engine.url.render_as_string(hide_password=False)
    command = [
        sys.executable,
        "-m",
        "tests.runtime.external_effects.crashing_workers",
        inbox.package.__name__,
        url,
        str(inbox.ledger.path),
    ]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=ROOT, env=warm(environment())) as workers:
        assert workers.stdout
        stopped = int(workers.stdout.readline())
        try:
            time.sleep(1)  # let the lease expire
            for policy, results in EXPECTED_RESULTS.items():
                for step, (outcome, calls) in zip(STEPS, results, strict=True):
                    message = f"{policy} {step}"
                    redelivery = inbox.outcome_of(policy, message)
                    assert (redelivery, len(inbox.ledger.keys(message))) == (outcome, calls), message
                    assert len(set(inbox.ledger.keys(message))) <= 1
                    assert (f"'{message}'" in caplog.text) == (step in ("claimed", "worked", "completion sent"))
            assert inbox.outcome_of("retry", STOPPED) == "PROCESSED"
        finally:
            # Leaving the block waits for the stopped worker, even after a failure.
            os.kill(stopped, signal.SIGCONT)
        assert workers.stdout.read() == "LEASE_LOST\n"
    assert inbox.state(STOPPED) == "done"
