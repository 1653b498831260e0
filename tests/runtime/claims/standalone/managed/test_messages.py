"""A standalone package has the same messages and handler skeletons as one with a runtime."""

from argparse import Namespace
from importlib import import_module

import pytest
from sqlalchemy.orm import sessionmaker

from inboxgen.diagnostics import SpecError
from inboxgen.spec import load
from tests.runtime.claims.standalone.managed.conftest import EVERY_DIALECT
from tests.runtime.claims.standalone.specs import UNRESERVED
from tests.support.databases import database
from tests.support.generated import generated, package_sources

pytestmark = pytest.mark.tier("fast")

FULL = f"""
inbox: orders
dialects: [{EVERY_DIALECT}]
key: {{message_id: string(100)}}
retention: 7d
messages:
  Scanned: {{image: reference}}
  Own: argparse:Namespace
consumers:
  archive: {{handles: Scanned}}
  credit: {{handles: Own}}
"""
SPEC = FULL + "runtime: none\n"


def test_the_modules_are_those_of_the_runtime():
    for path in ("messages.py", "payloads.py", "handlers/archive.py"):
        assert package_sources(SPEC)[path] == package_sources(FULL)[path]


def test_the_handler_receives_each_kind_of_message(tmp_path, monkeypatch):
    package = generated(SPEC)
    messages = [package.Scanned(image=package.Reference("scan")), package.Own(cents=1)]
    received = []
    for consumer in ("archive", "credit"):
        handler = import_module(f"{package.__name__}.handlers.{consumer}")
        monkeypatch.setattr(handler, "handle", lambda session, message: received.append(message))
    with database("sqlite", package, tmp_path) as engine:
        for consume, message in zip((package.consume_archive, package.consume_credit), messages, strict=True):
            consume(sessionmaker(engine), package.MessageKey(message_id="m"), message)
    assert received == [messages[0], Namespace(cents=1)]
    (tmp_path / "scan").write_bytes(b"pixels")
    payloads = import_module(f"{package.__name__}.payloads")
    monkeypatch.setattr(payloads, "FOLDER", tmp_path)
    assert payloads.load(received[0].image) == b"pixels"


def test_a_message_cannot_shadow_a_name_of_the_module(tmp_path):
    names = {name for name in vars(generated(SPEC)) if not name.startswith("_")} - {"Scanned", "Own", *UNRESERVED}
    assert "Purged" in names
    path = tmp_path / "orders.yaml"
    for name in names:
        path.write_text(SPEC.replace("Scanned", name))
        with pytest.raises(SpecError, match=f"message name `{name}` is reserved"):
            load(path)
