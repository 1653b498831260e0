"""The guard tests pass with `runtime: library`."""

from contextlib import suppress
from multiprocessing import Pipe

from tests.runtime.without_generator import guard_run
from tests.support.generated import ASYNC, SYNC, package_sources
from tests.support.library import LIBRARY


def render_on_request(connection):
    """Render library packages until the other process exits, and return their specs."""
    specs = set()
    with suppress(EOFError):
        while True:
            spec, legacy = connection.recv()
            specs.add(spec)
            connection.send(package_sources(f"{spec}\n{LIBRARY}", legacy))
    return specs


def test_the_guard_tests_pass(deployment, tmp_path):
    own_end, other_end = Pipe()
    with other_end:
        descriptor = other_end.fileno()
        options = ["--quiet", "--tb=short", f"--basetemp={tmp_path}"]
        process = deployment.start("-m", guard_run.__name__, str(descriptor), *options, pass_fds=[descriptor])
    with process, own_end:
        specs = render_on_request(own_end)
    assert process.returncode == 0, "see pytest's report in the captured output"
    assert {SYNC, ASYNC} <= specs
