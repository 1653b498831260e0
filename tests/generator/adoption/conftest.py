import pytest

from tests.generator.adoption.inboxes import url_text
from tests.generator.changes.conftest import url
from tests.generator.cli.conftest import inboxgen
from tests.runtime.operations.conftest import call

__all__ = ["call", "inboxgen", "url"]


@pytest.fixture(autouse=True)
def _outside_the_checkout(tmp_path, monkeypatch):
    """`adopt` reads every module of the project in the working directory."""
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def adopt(inboxgen, tmp_path):
    def run(script, dialect, *arguments):
        file = tmp_path / "table.sql"
        file.write_bytes(script.encode() if isinstance(script, str) else script)
        return inboxgen("adopt", str(file), "--dialect", dialect, *arguments)

    return run


@pytest.fixture
def adopt_live(inboxgen):
    def run(url, table, *arguments):
        return inboxgen("adopt", "--url", url_text(url), "--table", table, *arguments)

    return run
