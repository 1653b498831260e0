"""With `app`, a Dramatiq worker checks its wiring before it receives a message."""

import pytest
from sqlalchemy import NullPool, create_engine
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.runtime.application.conftest import module
from tests.support.generated import generated

SPEC = """\
inbox: actors
dialects: [sqlite]
consumers: [credit]
app: {}
broker: {kind: dramatiq, client: dramatiq}
dead_letters: true
"""


@pytest.mark.parametrize("api", ["sync", "async"])
def test_worker_starts_only_once_the_handler_is_written(api, tmp_path, monkeypatch):
    dramatiq = pytest.importorskip("dramatiq")
    broker = pytest.importorskip("dramatiq.brokers.stub").StubBroker(middleware=[])
    package = generated(f"{SPEC}api: {api}\n")
    if api == "async":
        sessions = async_sessionmaker(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/db", poolclass=NullPool))
    else:
        sessions = sessionmaker(create_engine(f"sqlite:///{tmp_path}/db", poolclass=NullPool))
    module(package, "transport").add_actors(broker, sessions)
    worker = dramatiq.Worker(broker, worker_threads=1, worker_timeout=50)
    with pytest.raises(SystemExit, match="still the generated skeleton"):
        worker.start()
    assert not worker.consumers
    monkeypatch.setattr(module(package, "handlers.credit"), "handle", lambda session, message: None)
    worker.start()
    try:
        assert "default" in worker.consumers
    finally:
        worker.stop()
