"""Pack a recorded release into `tests/product/upgrades/released/COMMIT.tar.xz`, or unpack it into a folder.

To read a release or add a file to it, unpack it into a new folder outside the repository:

    python -m tests.support.archives unpack COMMIT FOLDER
    python -m tests.support.archives pack COMMIT FOLDER

Packing replaces the archive, and updates `SHA256SUMS`. Commit both files.
"""

import argparse
import hashlib
import io
import tarfile
from pathlib import Path

ARCHIVES = Path(__file__).parents[1] / "product/upgrades/released"
SUFFIX = ".tar.xz"
CHECKSUMS = "SHA256SUMS"


def archive_of(commit):
    return ARCHIVES / f"{commit}{SUFFIX}"


def list_checksums(folder):
    """Return the hash and name of each archive in a folder, in the format of `sha256sum`."""
    archives = sorted(folder.glob(f"*{SUFFIX}"))
    return "".join(f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in archives)


def recorded_commits():
    return sorted(path.name.removesuffix(SUFFIX) for path in ARCHIVES.glob(f"*{SUFFIX}"))


def pack(folder, archive):
    """Write an archive that depends only on the names and bytes of the files. Bytecode is left out.

    The folder's checksums are updated too, so that a changed archive shows in a diff.
    """
    files = (path for path in folder.rglob("*") if path.is_file() and path.suffix != ".pyc")
    contents = {path.relative_to(folder).as_posix(): path.read_bytes() for path in files}
    if not contents:
        raise FileNotFoundError(f"{folder} has no files to pack")
    with tarfile.open(archive, "w:xz", format=tarfile.PAX_FORMAT) as tar:
        for name, content in sorted(contents.items()):
            member = tarfile.TarInfo(name)  # with a fixed time, owner and mode
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))
    archive.with_name(CHECKSUMS).write_text(list_checksums(archive.parent), encoding="utf-8", newline="\n")


def unpack(archive, folder):
    with tarfile.open(archive) as tar:
        tar.extractall(folder)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=("pack", "unpack"))
    parser.add_argument("commit")
    parser.add_argument("folder", type=Path)
    options = parser.parse_args()
    try:
        if options.action == "pack":
            pack(options.folder, archive_of(options.commit))
        else:
            unpack(archive_of(options.commit), options.folder)
    except OSError as error:
        parser.error(str(error))


if __name__ == "__main__":
    main()
