"""Every subcommand runs in the caller's process, with standard streams that are not files."""

import gc
import shutil
from contextlib import redirect_stderr, redirect_stdout

import pytest

from inboxgen import __version__
from inboxgen.cli import SUBCOMMANDS, main, run
from inboxgen.diagnostics.report import Exit
from inboxgen.model import Dialect
from inboxgen.schema import create_statements
from tests.support.repositories import SPEC, Repository, execute
from tests.support.shared_folders import shared_folder
from tests.support.streams import TEXT_STREAMS, ClosedStream

TEXT = "inbox: orders\ndialects: [sqlite]\nruntime: none\nconsumers: [credit]\nmigrations: none\n"
URL = "sqlite:///shop.db"
# The arguments of each subcommand, with its exit code and a part of its output.
COMMANDS = {
    "--help": (Exit.DONE, "Usage:"),
    "--version": (Exit.DONE, __version__),
    "init other.yaml": (Exit.DONE, "other.yaml"),
    f"adopt --url {URL} --table inbox": (Exit.DONE, "dialects:"),
    f"new {SPEC}": (Exit.DONE, "orders_inbox/__init__.py"),
    "regenerate": (Exit.DONE, "orders_inbox/__init__.py"),
    f"diff {SPEC}": (1, "+def purge"),
    "check": (1, SPEC),
    "check --format json": (1, '"code"'),
    f"lint {SPEC}": (Exit.DONE, "no problems"),
    f"verify {SPEC} --url {URL}": (Exit.DONE, "no problems"),
    f"checklist {SPEC}": (Exit.DONE, "inboxgen lint"),
    "schema": (Exit.DONE, '"$schema"'),
    "explain R413": (Exit.DONE, "R413"),
    "new missing.yaml": (Exit.USAGE, "missing.yaml"),
}


def build_stale_tree(folder):
    repository = Repository(folder)
    assert repository.new(TEXT).code == 0
    execute(f"sqlite:///{folder}/shop.db", *create_statements(repository.inbox(), Dialect.SQLITE))
    (folder / SPEC).write_text(f"{TEXT}retention: 30d\n")


def test_every_subcommand_has_a_case():
    assert {arguments.split()[0] for arguments in COMMANDS} == {"--help", "--version", *SUBCOMMANDS}


@pytest.mark.combine("arguments", "stream")
@pytest.mark.parametrize("stream", TEXT_STREAMS)
@pytest.mark.parametrize("arguments", COMMANDS)
def test_a_subcommand_prints_text(arguments, stream, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(shared_folder("stale_tree", build_stale_tree), tmp_path / "shop"))
    for tuning in ("set_threshold", "freeze"):  # `main` expects its process to end.
        monkeypatch.setattr(gc, tuning, lambda *_: None)
    output = stream()
    with redirect_stdout(output), redirect_stderr(output), pytest.raises(SystemExit) as end:
        main(arguments.split())
    code, text = COMMANDS[arguments]
    assert end.value.code == code, output.getvalue()
    assert text in output.getvalue()


def test_a_closed_stream_needs_no_file_descriptor():
    with redirect_stdout(ClosedStream()):
        assert run(["explain", "R413"]) == Exit.BROKEN_PIPE
