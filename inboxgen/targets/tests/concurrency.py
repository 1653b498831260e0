"""The generated concurrency test, in which two processes receive the same message."""

import posixpath
from dataclasses import dataclass
from pathlib import PurePosixPath

from inboxgen.dialects import databases_of
from inboxgen.model import Effect, FileKind, Inbox, RenderedFile
from inboxgen.targets.package.core import core_files
from inboxgen.targets.package.samples import samples
from inboxgen.targets.package.shared import SharedContext
from inboxgen.targets.rendering.render import render


@dataclass(frozen=True)
class ConcurrencyContext(SharedContext):
    """The context of the templates in `tests/`."""

    @property
    def top_level_package(self) -> str:
        """The first part of the import name. Looking up a dotted name would import its parent."""
        return self.inbox.module.partition(".")[0]

    @property
    def test_depth(self) -> int:
        """The number of directories from the test up to the nearest one that also contains the spec."""
        return sum(part != ".." for part in self.inbox.layout.tests.split("/"))

    @property
    def source_folder(self) -> str:
        """The path from the directory at `test_depth` to the one that must be on `sys.path`."""
        layout = self.inbox.layout
        levels_up = layout.tests.split("/").count("..")
        down_to_spec = layout.spec_folder.split("/")[-levels_up:] if levels_up else []
        return posixpath.normpath(PurePosixPath(*down_to_spec, self.inbox.import_root))

    @property
    def databases(self) -> tuple[str, ...]:
        """The spec's databases. "mysql" stands for MariaDB too."""
        return tuple(dict.fromkeys(database.fault_module for database in databases_of(self.inbox.dialects)))

    @property
    def sqlite_scheme(self) -> str:
        """The URL scheme of the temporary SQLite database."""
        return "sqlite+aiosqlite" if self.is_async else "sqlite"

    @property
    def key_arguments(self) -> list[str]:
        """The arguments of a random `MessageKey`."""
        return samples(self.inbox)

    @property
    def natural_consumers(self) -> list[str]:
        """The consumers that store no marker."""
        return [consumer.identifier for consumer in self.inbox.consumers if consumer.effect is Effect.NATURAL]


def concurrency_test_files(inbox: Inbox) -> tuple[RenderedFile, ...]:
    """Render `tests/test_<package>.py`, and copy the runtime modules that it imports."""
    if not inbox.layout.has_test:
        return ()
    template = "caller" if inbox.caller_transaction else "concurrency"
    if inbox.standalone:
        template = "standalone"
    text = render(f"tests/{template}.py.j2", ConcurrencyContext(inbox), inbox=inbox)
    if inbox.installed_runtime or inbox.standalone:
        return (RenderedFile(inbox.test_path, text, FileKind.GENERATED),)
    copies = core_files({"test.py": text.replace(f"from {inbox.module}.", "from .")})
    texts = {inbox.test_path: text, **{f"{inbox.package}/{path}": copy for path, copy in copies.items()}}
    return tuple(RenderedFile(path, text, FileKind.GENERATED) for path, text in texts.items())
