"""No argument or path option causes an internal error, and a command that fails writes nothing."""

import io
import os
import random
import shutil
import sys
from pathlib import Path

import click
import pytest

from inboxgen.cli import SUBCOMMANDS, inboxgen
from tests.support.alembic_projects import write
from tests.support.repositories import Repository

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: symbolic links and odd file names")

FILES = {
    "orders.yaml": "inbox: orders\nruntime: none\nextras: []\ndialects: [sqlite]\nconsumers: [credit]\n",
    "seen.sql": "CREATE TABLE seen (message_id varchar(80) PRIMARY KEY);",
    "empty.yaml": "",
    "app.db": "",
    "sub/notes.txt": "",
    "folder.yaml/notes.txt": "",
    ".git/description": "",
}
LINKS = {"broken.yaml": "nowhere", "loop": "loop", "loop.yaml": "loop.yaml", "here": "."}
NAMES = [
    *("-", " ", "...", ".yaml", ".lock", ".git", "*.yaml", "[", "~/orders.yaml", ".\\orders.yaml"),
    *("orders", "orders.", "orders.yaml/", "orders.yaml/x", "orders.lock", "orders_inbox", "ORDERS.YAML"),
    *("sub", "sub/..", "folder.yaml", "no/../orders.yaml", "loop/orders.yaml", "empty.yaml", "binary.yaml", "seen.sql"),
    *("a b.yaml", "é.yaml", "\udcff.yaml", "x" * 300, "orders.yaml\r", "a\nb", *LINKS),
]
# The values that a command needs to do its work, by parameter.
NEEDED = {
    "new": {"spec": "orders.yaml"},
    "verify": {"url": "sqlite:///app.db"},
    "adopt": {"file": "seen.sql", "dialect": "sqlite"},
}
COMMANDS = {name: inboxgen.get_command(click.Context(inboxgen), name) for name in SUBCOMMANDS}
PARAMETERS = [
    (name, parameter.name)
    for name, command in COMMANDS.items()
    for parameter in command.params
    if isinstance(parameter, click.Argument) or isinstance(parameter.type, click.Path)
]


def odd_values(seed):
    """Return relative paths that go at most one level up, so that a search stays in the test's own folder."""
    choose = random.Random(seed).choice
    prefixes, suffixes = ("./", "sub/../", "here/", "no/", "../shop/"), ("", "/", "/.", ".yml")
    return ["", ".", "./", "..", *NAMES, *(choose(prefixes) + choose(NAMES) + choose(suffixes) for _ in range(12))]


def command_line(command, values):
    words = [command]
    for parameter in COMMANDS[command].params:
        if parameter.name in values:
            option = [parameter.opts[0]] if isinstance(parameter, click.Option) else []
            words += [*option, values[parameter.name]]
    return words


def contents(root):
    paths = (Path(folder, name) for folder, folders, files in os.walk(root) for name in (*folders, *files))
    return {path: path.read_bytes() if path.is_file() else None for path in paths}


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    root = tmp_path_factory.mktemp("original")
    write(root, FILES)
    assert Repository(root).inboxgen("new", "orders.yaml", "--init-alembic").code == 0
    (root / "orders_inbox/models.py").unlink()  # so that there is something to write
    (root / "binary.yaml").write_bytes(bytes(range(256)))
    for name, target in LINKS.items():
        (root / name).symlink_to(target)
    return root


@pytest.mark.parametrize(("command", "parameter"), PARAMETERS)
def test_odd_values(original, tmp_path, monkeypatch, command, parameter):
    private = tmp_path / "private"
    shop = Repository(shutil.copytree(original, private / "shop", symlinks=True))
    before = contents(private)
    faults = {}
    for value in odd_values(f"{command} {parameter}"):
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO()))
        answer = shop.inboxgen(*command_line(command, NEEDED.get(command, {}) | {parameter: value}))
        has_written = contents(private) != before
        if answer.code not in (0, 1, 2, 3) or (answer.code != 0 and has_written):
            faults[value] = answer
        if has_written:
            shutil.rmtree(private)
            shutil.copytree(original, shop.root, symlinks=True)
    assert faults == {}
