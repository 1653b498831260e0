"""The disk cache returns the right text in whatever state it is."""

import errno
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from inboxgen.targets.rendering import cache
from inboxgen.targets.rendering.cache import cache_folder, cached


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setenv("INBOXGEN_CACHE_DIR", str(tmp_path))
    return cache_folder()


@pytest.mark.parametrize("text", ["", "Größe\r\n"])
def test_text_is_computed_once(folder, text):
    assert cached(folder, "key", lambda: text) == text
    assert cached(folder, "key", pytest.fail) == text


@pytest.mark.parametrize("damage", [lambda data: b"", lambda data: data[:-1], lambda data: data + b"\xff"])
def test_a_damaged_entry_is_replaced(folder, damage):
    cached(folder, "key", lambda: "old")
    (entry,) = folder.glob("*/*")
    entry.write_bytes(damage(entry.read_bytes()))
    assert cached(folder, "key", lambda: "new") == "new"
    assert cached(folder, "key", pytest.fail) == "new"


def test_a_read_only_cache_is_still_read(folder, monkeypatch):
    def read_only(*arguments):
        raise OSError(errno.EROFS, "Read-only file system")

    cached(folder, "old", lambda: "stored")
    monkeypatch.setattr(Path, "write_bytes", read_only)
    monkeypatch.setattr(os, "utime", read_only)
    assert cached(folder, "old", pytest.fail) == "stored"
    assert cached(folder, "new", lambda: "computed") == "computed"


def test_a_folder_that_cannot_be_created_disables_the_cache(folder):
    folder.rmdir()
    folder.touch()
    assert cache_folder() is None
    assert cached(None, "key", lambda: "computed") == "computed"


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: file modes")
def test_a_folder_that_others_can_write_is_not_used(folder):
    folder.chmod(0o770)
    assert cache_folder() is None


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: user IDs")
def test_another_users_folder_is_not_used(folder, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: folder.stat().st_uid + 1)
    assert cache_folder() is None


@pytest.fixture
def room_for_two(monkeypatch):
    monkeypatch.setattr(cache, "SHARDS", 1)
    monkeypatch.setattr(cache, "MAX_BYTES", 2 * cache.BLOCK_BYTES)


def test_the_least_recently_used_entry_is_evicted(folder, room_for_two):
    cached(folder, "a", lambda: "a")
    cached(folder, "b", lambda: "b")
    for entry in folder.glob("*/*"):
        os.utime(entry, (1, 1))
    cached(folder, "a", pytest.fail)
    cached(folder, "c", lambda: "c")
    assert sorted(entry.read_text()[-1] for entry in folder.glob("*/*")) == ["a", "c"]


def test_concurrent_reads_writes_and_evictions(folder, room_for_two):
    keys = "aabbccd" * 40
    with ThreadPoolExecutor(8) as pool:
        results = list(pool.map(lambda key: cached(folder, key, lambda: key * 3000), keys))
    assert results == [key * 3000 for key in keys]
