"""The archives of the releases are reproducible, and match their checksums."""

import lzma
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.archives import CHECKSUMS, archive_of, list_checksums, pack, unpack
from tests.support.pages import ROOT

pytestmark = pytest.mark.tier("slow")

PRODUCT_TESTS = Path(__file__).parents[1]


@pytest.mark.parametrize("folder", ["upgrades", "comparison"])
def test_each_archive_matches_its_checksum(folder):
    released = PRODUCT_TESTS / folder / "released"
    assert list_checksums(released) == (released / CHECKSUMS).read_text(encoding="utf-8")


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
    assert (tmp_path / CHECKSUMS).read_text().endswith("  repacked.tar.xz\n")


def test_the_documented_setting_shows_a_change_inside_an_archive(tmp_path):
    (setting,) = re.findall("`(git config diff[^`]+)`", (ROOT / "CONTRIBUTING.md").read_text(encoding="utf-8"))
    repository, source = tmp_path / "repository", tmp_path / "source"
    archive = repository / archive_of("a").relative_to(ROOT)
    archive.parent.mkdir(parents=True)
    source.mkdir()
    shutil.copy(ROOT / ".gitattributes", repository)

    def record(text, commands):
        (source / "member").write_text(text)
        pack(source, archive)
        return subprocess.check_output(commands, shell=True, cwd=repository, text=True)

    record("before\n", f"git init --quiet && {setting} && git add .")
    assert "\n-before\n+after\n" in record("after\n", "git diff")


def test_a_mistyped_folder_does_not_empty_the_archive(tmp_path):
    archive = tmp_path / "release.tar.xz"
    archive.write_bytes(b"recorded")
    with pytest.raises(FileNotFoundError, match="no files to pack"):
        pack(tmp_path / "missing", archive)
    assert archive.read_bytes() == b"recorded"
