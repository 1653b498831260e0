import pytest

from inboxgen import targets
from tests.support import shared_folders


@pytest.fixture
def without_package(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make `new` skip the package, which takes most of its time, for a test that reads only SQL or revisions."""

    def refuse(*_: object) -> None:
        pytest.fail("a test with `without_package` cannot build a shared folder: other tests would get no package")

    monkeypatch.setattr(targets, "package_files", lambda inbox: ())
    monkeypatch.setattr(shared_folders, "_build_atomically", refuse)
