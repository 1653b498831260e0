"""The annotations of `app.context` cannot fail a delivery."""

import asyncio
import sys
from importlib import import_module
from pathlib import Path

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [sqlite]
key: {{message_id: string(100)}}
consumers: [credit]
api: {api}
app: {{context: '{module}:delivery'}}
"""
APPLICATION = """
from contextlib import contextmanager
from typing import TYPE_CHECKING, Annotated

if TYPE_CHECKING:
    from shop.types import Name

LIMITS = dict(max_length=200)
entered = []

@contextmanager
def delivery(consumer: {annotation}):
    entered.append(consumer)
    yield
"""
MODULES = {
    "future_import": "from __future__ import annotations\n" + APPLICATION.format(annotation="Name | None"),
    "type_checking_import": APPLICATION.format(annotation="Name | None"),
    "computed_annotation": APPLICATION.format(annotation="Annotated[str | None, dict(**LIMITS)]"),
}


async def handle_async(session: object, message: object) -> None:
    pass


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize("case", MODULES)
def test_the_context_receives_its_arguments(
    case: str, api: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    module = f"{case}_{api}"
    (tmp_path / f"{module}.py").write_text(MODULES[case])
    # The first package adds its folder to sys.path, which must outlast the patch.
    package = generated(SPEC.format(api=api, module=module))
    monkeypatch.syspath_prepend(tmp_path)
    engine = sa.create_engine(f"sqlite:///{tmp_path}/shop.db", poolclass=sa.NullPool)
    package.Marker.metadata.create_all(engine)
    handler = import_module(f"{package.__name__}.handlers.credit")
    monkeypatch.setattr(handler, "handle", handle_async if api == "async" else lambda session, message: None)
    key = package.MessageKey(message_id="m1")

    if api == "sync":
        handled = package.consume_credit(sessionmaker(engine), key, {})
    else:
        async_engine = create_async_engine(engine.url.set(drivername="sqlite+aiosqlite"), poolclass=sa.NullPool)
        handled = asyncio.run(package.consume_credit(async_sessionmaker(async_engine), key, {}))

    assert handled.outcome.name == "PROCESSED"
    assert sys.modules[module].entered == ["credit"]
