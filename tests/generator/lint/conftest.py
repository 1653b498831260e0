import json
import re
from textwrap import dedent

import pytest

from inboxgen.cli import run

SPEC = "inbox: orders\ndialects: [sqlite]\n"
HANDLER = "orders_inbox/handlers/credit.py"
DATABASE = """
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy import create_engine
from sqlalchemy.orm import scoped_session, sessionmaker

engine = create_engine("sqlite://")
factory = sessionmaker(engine)
scoped = scoped_session(factory)
reporting = scoped_session(factory)
db = SQLAlchemy()

def current():
    return scoped()

raise SystemExit("this module must not be imported")
"""


class Project:
    """An application whose lines end with `# L101` where that diagnostic is expected.

    `# L101?` expects it as a warning. `# unread` marks a call that is expected in the note about code that
    was not followed.
    """

    def __init__(self, root, capsys):
        self.root = root
        self.capsys = capsys
        self.write("pyproject.toml", "")
        self.write("shop/__init__.py", "")
        self.write("shop/db.py", DATABASE)
        self.write("orders.yaml", SPEC + "consumers: [credit]\n")

    def write(self, name, content):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content if isinstance(content, bytes) else dedent(content).encode())

    def run(self, *arguments):
        return run(list(arguments)), *self.capsys.readouterr()

    def marks(self, pattern):
        return [
            (path.relative_to(self.root).as_posix(), number, mark)
            for path in self.root.rglob("*.py")
            for number, line in enumerate(path.read_text(encoding="utf-8").split("\n"), 1)
            for mark in re.findall(pattern, line)
        ]

    def assert_marked_lines_are_reported(self, *arguments):
        expected = self.marks(r"# (L\d+\??|W\d+)")
        status, out, err = self.run("lint", *arguments, "--all-calls", "--format", "json")
        listed = [(path, int(line), "unread") for path, line in re.findall(r"^  (\S+):(\d+):\d+: `", err, re.M)]
        assert sorted(listed) == sorted(self.marks(r"# (unread)"))
        assert len(err.splitlines()) == (len(listed) + 2 if listed else 0)
        assert sorted((entry["path"], entry["line"], _mark_of(entry)) for entry in json.loads(out)) == sorted(expected)
        assert status == (1 if any(re.fullmatch(r"L\d+", mark) for _, _, mark in expected) else 0)


def _mark_of(entry):
    is_lowered = entry["code"].startswith("L") and entry["severity"] == "warning"
    return entry["code"] + "?" * is_lowered


@pytest.fixture
def project(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    return Project(tmp_path, capsys)
