import pytest

from inboxgen import targets


@pytest.fixture
def without_package(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make `new` skip the package, which takes most of its time, for a test that reads only SQL or revisions.

    Such a test must not generate a shared tree, as `copy_generated` does, because other tests would get that one too.
    """
    monkeypatch.setattr(targets, "package_files", lambda inbox: ())
