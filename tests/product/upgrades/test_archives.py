"""The archives of the releases are reproducible."""

import lzma
import os

import pytest

from tests.support.archives import archive_of, pack, unpack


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


def test_a_mistyped_folder_does_not_empty_the_archive(tmp_path):
    archive = tmp_path / "release.tar.xz"
    archive.write_bytes(b"recorded")
    with pytest.raises(FileNotFoundError, match="no files to pack"):
        pack(tmp_path / "missing", archive)
    assert archive.read_bytes() == b"recorded"
