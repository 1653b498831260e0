"""A consumer's name cannot collide with a name in the generated package."""

import ast
import sys
from pathlib import Path
from uuid import uuid4

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from inboxgen.spec import load
from inboxgen.targets.package import package_files
from tests.generator.spec.specs import EXAMPLES
from tests.runtime.package.importing import made, temporary_listeners

OURS = (
    "handler",
    "consume_runtime",
    "consumers",
    "faults",
    "handlers",
    "inbox",
    "init",
    "main",
    "messages",
    "models",
    "runtime",
)


def test_no_handler_can_shadow_a_name_in_consumers_py() -> None:
    bound = set()
    for path in EXAMPLES:
        inbox = load(path)
        module = f"{inbox.package}/{'__init__' if inbox.standalone else 'consumers'}.py"
        text = next(file.text for file in package_files(inbox) if file.path == module)
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.ImportFrom) and node.module == "handlers":
                bound |= {alias.asname for alias in node.names}
    assert bound == {"handler"}


def test_consumer_may_be_named_like_a_package_module(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    spec = tmp_path / "orders.yaml"
    spec.write_text(f"inbox: orders\nruntime: copy\ndialects: [sqlite]\nconsumers: [{', '.join(OURS)}]\n")
    with temporary_listeners():
        package = made(load(spec), "called_like_modules", tmp_path)
        engine = create_engine(f"sqlite:///{tmp_path}/inbox.db")
        package.models.Base.metadata.create_all(engine)
        for name in OURS:
            consume = getattr(package, f"consume_{name}")
            with pytest.raises(NotImplementedError, match=f"^{name} does not handle"):
                consume(sessionmaker(engine), package.MessageKey(message_id=uuid4()), {})
        engine.dispose()
