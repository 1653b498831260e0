"""Import a generated package, and remove its process-wide listeners afterwards."""

import importlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path, PurePosixPath
from types import ModuleType
from typing import Any

import pytest
from sqlalchemy import Connection, Engine, event
from sqlalchemy.orm import Session

from inboxgen.model import Inbox
from inboxgen.targets.package import package_files


def made(inbox: Inbox, name: str, folder: Path) -> ModuleType:
    """Generate the package of `inbox` in `folder`, and import it as `name`."""
    for file in package_files(replace(inbox, package=PurePosixPath(name))):
        path = folder / file.path
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(file.text, encoding="utf-8")
    importlib.invalidate_caches()
    return importlib.import_module(name)


@contextmanager
def temporary_listeners() -> Iterator[None]:
    """On exit, remove the process-wide listeners that imported packages have registered."""
    listeners: list[tuple[Any, ...]] = []
    with pytest.MonkeyPatch.context() as patch:
        listen = event.listen

        def record(target: Any, *what: Any, **options: Any) -> None:
            listen(target, *what, **options)
            is_shared = what[1].__module__.endswith(".earlier_work")  # Later packages would not add it again.
            if target in (Connection, Engine, Session) and not is_shared:
                listeners.append((target, *what))

        patch.setattr(event, "listen", record)
        yield
    for listener in listeners:
        event.remove(*listener)
