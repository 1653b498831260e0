"""The archives of the releases are reproducible, and each has a list of its members."""

import lzma
import os
from pathlib import Path

import pytest

from tests.support.archives import SUFFIX, archive_of, list_members, member_list_of, pack, unpack

PRODUCT_TESTS = Path(__file__).parents[1]


@pytest.mark.parametrize("folder", ["upgrades", "comparison"])
def test_each_archive_matches_its_member_list(folder):
    archives = sorted((PRODUCT_TESTS / folder / "released").glob(f"*{SUFFIX}"))
    assert archives
    for archive in archives:
        listed = member_list_of(archive).read_text(encoding="utf-8")
        assert list_members(archive).splitlines() == listed.splitlines(), archive


def test_packing_an_unpacked_release_gives_the_same_archive(tmp_path):
    stored, repacked = archive_of("8748de0"), tmp_path / "repacked.tar.xz"
    folder = tmp_path / "release"
    unpack(stored, folder)
    os.utime(folder / "interface.yaml")
    (folder / "interface.yaml").chmod(0o600)
    (folder / "imported.pyc").touch()
    pack(folder, repacked)
    # Another version of liblzma may compress differently.
    assert lzma.decompress(repacked.read_bytes()) == lzma.decompress(stored.read_bytes())
    assert member_list_of(repacked).read_bytes() == member_list_of(stored).read_bytes()


def test_a_mistyped_folder_does_not_empty_the_archive(tmp_path):
    archive = tmp_path / "release.tar.xz"
    archive.write_bytes(b"recorded")
    with pytest.raises(FileNotFoundError, match="no files to pack"):
        pack(tmp_path / "missing", archive)
    assert archive.read_bytes() == b"recorded"
