"""A program that starts warm behaves like one in a new process."""

import os
import signal
import subprocess
import sys

import pytest

from tests.support.generated import python_path
from tests.support.warm_start import warm

pytestmark = pytest.mark.tier("slow")

IS_WARM = "import sys; print('sqlalchemy' in sys.modules)"
REPORT = """
import os, sys
print(__name__, sys.argv[1:], sys.path, os.getcwd(), os.environ["GREETING"], input())
print("to stderr", file=sys.stderr)
sys.exit(3)
"""
ENDS_LATE = """
import atexit, sys, threading
atexit.register(sys.stderr.write, "handler")
threading.Thread(target=lambda: (threading.main_thread().join(), sys.stderr.write("thread\\n"))).start()
print("unflushed", end="")
"""


def run(*arguments, env, **options):
    done = subprocess.run([sys.executable, *arguments], env=env, capture_output=True, text=True, **options)
    return done.returncode, done.stdout, done.stderr


@pytest.mark.parametrize("program", [["-c", REPORT], ["-m", "report"], ["-um", "report"], ["report.py"]])
def test_the_arguments_streams_and_exit_code_are_the_same(program, tmp_path):
    (tmp_path / "report.py").write_text(REPORT)
    environment = os.environ | {"GREETING": "héllo"}
    new, forked = (run(*program, "-x", env=env, cwd=tmp_path, input="line") for env in (environment, warm(environment)))
    assert new[0] == 3
    assert forked == new


@pytest.mark.parametrize("end", ["", "sys.exit()", "sys.exit(3)", "sys.exit('reason')", "sys.stdout.close()"])
def test_threads_and_exit_handlers_finish_as_in_a_new_process(end):
    program = f"{ENDS_LATE}{end}"
    new, forked = (run("-c", program, env=env) for env in (os.environ, warm()))
    assert new[2].endswith("thread\nhandler")
    assert forked == new


def test_the_libraries_are_imported_also_under_a_shell():
    assert subprocess.check_output(f'"{sys.executable}" -c "{IS_WARM}"', shell=True, env=warm()) == b"True\n"


def test_another_version_of_a_library_gets_a_new_process(tmp_path):
    (tmp_path / "psycopg.py").touch()
    assert run("-c", IS_WARM, env=warm() | {"PYTHONPATH": python_path(tmp_path)}) == (0, "False\n", "")


def test_other_settings_of_the_interpreter_get_a_new_process():
    assert run("-O", "-c", IS_WARM, env=warm()) == (0, "False\n", "")
    assert run("-c", IS_WARM, env=warm() | {"PYTHONHASHSEED": "1"}) == (0, "False\n", "")


@pytest.mark.parametrize("name", ["SIGTERM", "SIGKILL"])
def test_a_signal_ends_the_program(name):
    number = signal.Signals[name]
    command = [sys.executable, "-uc", f"{IS_WARM}; import time; time.sleep(30)"]
    with subprocess.Popen(command, env=warm(), stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"True\n"
        process.send_signal(number)
        assert process.communicate(timeout=20)[0] == b""  # The fork has closed its stream too.
        assert process.returncode == -number


def test_a_program_can_handle_a_signal():
    program = f"import signal, time; signal.signal(signal.SIGTERM, lambda *_: sys.exit(7)); {IS_WARM}; time.sleep(30)"
    with subprocess.Popen([sys.executable, "-uc", program], env=warm(), stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"True\n"
        process.terminate()
        assert process.wait(timeout=60) == 7
