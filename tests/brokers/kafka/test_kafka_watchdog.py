"""Closing a Kafka client ends a frozen process, and no other.

librdkafka hangs too rarely for a test, so a stand-in for its close() blocks in C with the GIL held.
"""

import subprocess
import sys

import pytest

from tests.brokers.transport.workers import TIMEOUT_SECONDS
from tests.support.generated import ROOT

pytest.importorskip("confluent_kafka")

PROGRAM = """
import ctypes, io, sys, threading, time, types
from inboxgen.runtime.brokers.kafka import groups

sys.stderr = io.StringIO()
groups.FROZEN_SECONDS = 2
hold_gil = ctypes.PyDLL(None).sleep

def close(client_close):
    groups.Consumer = lambda config: types.SimpleNamespace(close=client_close)
    groups.Group(None, {"group.id": "credit"}, None).close()

def hang_after_another_loop_has_closed():
    other = threading.Thread(target=close, args=(lambda: None,))
    other.start()
    other.join()
    hold_gil(3600)
"""


def run(statements):
    command = [sys.executable, "-c", PROGRAM + statements]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=TIMEOUT_SECONDS)


def test_frozen_process_prints_its_stacks_and_exits():
    result = run("close(hang_after_another_loop_has_closed)")
    assert result.returncode == 1
    assert "in hang_after_another_loop_has_closed" in result.stderr


def test_slow_close_ends_nothing_and_leaves_no_timer():
    result = run("close(lambda: time.sleep(3)); hold_gil(3)")
    assert (result.returncode, result.stderr) == (0, "")
