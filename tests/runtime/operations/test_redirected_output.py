"""Commands write to files and pipes that behave as they do on Windows."""

import errno
import io
from contextlib import redirect_stdout
from unittest.mock import Mock

import pytest

from inboxgen.cli import run
from inboxgen.diagnostics.report import Exit
from inboxgen.runtime.cli.output import escape_unencodable_output, print_result, write_now
from inboxgen.runtime.support.command_results import CommandResult, metrics_result


@pytest.mark.parametrize(
    ("result", "expected"),
    [(CommandResult([], "Łó"), b"\\u0141\xf3\r\n"), (metrics_result([], "Łó"), "Łó\n".encode())],
    ids=["report", "metrics"],
)
def test_reports_are_escaped_and_metrics_are_utf8(result, expected):
    written = io.BytesIO()
    with redirect_stdout(io.TextIOWrapper(written, encoding="cp1252", newline="\r\n")):
        escape_unencodable_output()
        print_result(result, as_json=False)
        assert written.getvalue() == expected


@pytest.fixture
def closed_pipe(tmp_path):
    with (tmp_path / "pipe").open("w", encoding="utf-8") as stream:
        stream.write = Mock(side_effect=OSError(errno.EINVAL, "Invalid argument"))
        yield stream


def test_a_closed_pipe_is_ignored_but_a_full_disk_is_not(closed_pipe):
    write_now(closed_pipe, "text")
    closed_pipe.write.side_effect = OSError(errno.ENOSPC, "No space left")
    with pytest.raises(OSError, match="No space left"):
        write_now(closed_pipe, "text")


def test_the_generator_stops_at_a_closed_pipe(closed_pipe):
    with redirect_stdout(closed_pipe):
        assert run(["explain", "R413"]) == Exit.BROKEN_PIPE
