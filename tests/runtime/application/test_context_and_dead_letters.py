"""Dead letters are stored without a message's context, which the startup checks point out."""

import sys
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from tests.runtime.application.conftest import module
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [sqlite]
api: sync
key: {message_id: string(100)}
app: {context: 'routed_shop:context'}
consumers: [credit]
"""
WITH_TABLE = SPEC + "dead_letters: {max_failures: 3}\n"


@pytest.mark.parametrize(
    ("spec", "context", "warnings"),
    [
        (WITH_TABLE, lambda key: nullcontext(), 1),
        (WITH_TABLE, lambda message: nullcontext(), 1),
        (WITH_TABLE, lambda consumer: nullcontext(), 0),
        (SPEC, lambda message: nullcontext(), 0),
    ],
    ids=["key", "message", "consumer", "no table"],
)
def test_a_context_for_each_message_gets_one_warning(spec, context, warnings, tmp_path, monkeypatch, caplog):
    monkeypatch.setitem(sys.modules, "routed_shop", SimpleNamespace(context=context))
    package = generated(spec)
    app_context = package.runtime.CONTEXT
    monkeypatch.setattr(app_context, "_function", type(app_context._function)("routed_shop:context"))
    monkeypatch.setattr(module(package, "handlers.credit"), "handle", lambda session, message: None)
    engine = sa.create_engine(f"sqlite:///{tmp_path}/inbox.db", poolclass=sa.NullPool)
    package.Marker.metadata.create_all(engine)
    for _ in range(2):
        module(package, "wiring").check_wiring(sessionmaker(engine))
    assert caplog.text.count("dead letters are stored without them") == warnings
