"""Only the full matrix runs the middle releases of an upgrade test."""

from tests.support import releases
from tests.support.releases import oldest_and_latest, recorded


def test_each_tree_keeps_its_own_oldest_and_latest_release(monkeypatch):
    first = [recorded(version, "first") for version in ("0.2", "0.9", "0.10")]
    second = [recorded(version, "second") for version in ("0.6", "0.7", "0.8")]
    monkeypatch.setattr(releases, "FULL_MATRIX", False)
    assert oldest_and_latest(first + second) == [first[0], first[2], second[0], second[2]]
    monkeypatch.setattr(releases, "FULL_MATRIX", True)
    assert oldest_and_latest(first + second) == first + second


def test_a_database_that_only_middle_releases_have_keeps_one_case(monkeypatch):
    monkeypatch.setattr(releases, "FULL_MATRIX", False)
    runs = [("0.1", "sqlite"), ("0.3", "mysql"), ("0.4", "mysql"), ("0.4", "sqlite"), ("0.10", "sqlite")]
    cases = [(recorded(version, "tree"), database) for version, database in runs]
    assert oldest_and_latest(cases) == [cases[0], cases[1], cases[4]]
