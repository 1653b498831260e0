"""A content-addressed cache on disk. A missing, damaged or read-only cache costs time, and is never an error."""

import hashlib
import os
import stat
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from platformdirs import user_cache_path

MAX_BYTES = 64 * 1024 * 1024
# Each shard has its own share of the limit, so that eviction scans only one small folder.
SHARDS = 256
# A file occupies at least one block.
BLOCK_BYTES = 4096


def cache_folder() -> Path | None:
    """Return the user's cache folder, or None if it cannot be created or other users can access it."""
    try:
        base = os.environ.get("INBOXGEN_CACHE_DIR") or user_cache_path("inboxgen", appauthor=False)
        # An unknown home directory raises here, instead of creating a folder named "~".
        folder = Path(base).expanduser().absolute() / "formatted"
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        status = folder.lstat()
    except (OSError, RuntimeError):
        return None
    # Entries become source code, so no other user may be able to plant one.
    if os.name == "posix" and (status.st_uid != os.geteuid() or status.st_mode & (stat.S_IRWXG | stat.S_IRWXO)):
        return None
    return folder


def cached(folder: Path | None, key: str, compute: Callable[[], str]) -> str:
    """Return the text stored for `key`, or compute and store it. The key must cover every input of `compute`."""
    text = look_up(folder, key)
    if text is None:
        text = compute()
        store(folder, key, text)
    return text


def look_up(folder: Path | None, key: str) -> str | None:
    """Return the text stored for `key`, or None if there is no intact entry."""
    return None if folder is None else _read(_entry_path(folder, key))


def store(folder: Path | None, key: str, text: str) -> None:
    """Store `text` for `key`, if the cache is writable."""
    if folder is None:
        return
    path = _entry_path(folder, key)
    with suppress(OSError):
        _write(path, text)
        _evict(path.parent)


def _entry_path(folder: Path, key: str) -> Path:
    digest = hashlib.sha256(key.encode()).digest()
    return folder / f"{digest[0] % SHARDS:02x}" / digest.hex()


def _checksum(path: Path, content: bytes) -> bytes:
    return hashlib.sha256(path.name.encode() + content).hexdigest().encode()


def _read(path: Path) -> str | None:
    try:
        checksum, _, content = path.read_bytes().partition(b"\n")
    except OSError:
        return None
    if checksum != _checksum(path, content):
        return None
    with suppress(OSError):
        # Eviction goes by modification time.
        os.utime(path)
    return content.decode()


def _write(path: Path, text: str) -> None:
    # No lock is needed: concurrent writers store the same bytes, and a partial file fails its checksum.
    content = text.encode()
    path.parent.mkdir(mode=0o700, exist_ok=True)
    path.write_bytes(_checksum(path, content) + b"\n" + content)


def _evict(shard: Path) -> None:
    """Delete the least recently used entries that exceed the shard's share of the limit."""
    with os.scandir(shard) as entries:
        newest_first = sorted(entries, key=lambda entry: entry.stat().st_mtime_ns, reverse=True)
    total = 0
    for entry in newest_first:
        total += max(entry.stat().st_size, BLOCK_BYTES)
        if total > MAX_BYTES // SHARDS:
            Path(entry).unlink(missing_ok=True)
