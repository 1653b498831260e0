"""A disk cache for compiled templates, because compiling them is a large part of a run."""

from contextlib import suppress
from pathlib import Path
from tempfile import gettempdir

from jinja2.bccache import Bucket, BytecodeCache, FileSystemBytecodeCache

from inboxgen.repository.generator import generator_hash


def compiled_templates(variant: str) -> BytecodeCache | None:
    """Return a bytecode cache in Jinja's per-user temporary directory, or None if that is unusable."""
    # Jinja raises if the directory cannot be created or is not private.
    with suppress(OSError, RuntimeError):
        # gettempdir() falls back to the working directory, which is the user's repository.
        if Path(gettempdir()) != Path.cwd():
            return _TolerantCache(pattern=f"inboxgen_{variant}_%s.cache")
    return None


class _TolerantCache(FileSystemBytecodeCache):
    """Treats a damaged entry or a disk error as a cache miss."""

    def get_source_checksum(self, source: str) -> str:
        """Include the generator's hash, because Jinja evaluates constant expressions at compile time."""
        return generator_hash() + super().get_source_checksum(source)

    def load_bytecode(self, bucket: Bucket) -> None:
        """Load the entry, or leave `bucket` empty if it is damaged or from another version of the generator."""
        with suppress(Exception):
            super().load_bytecode(bucket)

    def dump_bytecode(self, bucket: Bucket) -> None:
        """Store the entry, ignoring disk errors."""
        with suppress(OSError):
            super().dump_bytecode(bucket)
