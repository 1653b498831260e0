"""With `app`, a Celery worker checks its wiring before it receives a task."""

import pytest
from sqlalchemy import NullPool, create_engine
from sqlalchemy.orm import sessionmaker

from tests.runtime.application.conftest import module
from tests.runtime.application.specs import CELERY_SPEC
from tests.support.generated import generated


@pytest.mark.parametrize("is_proxy", [False, True], ids=["app", "current_app"])
def test_worker_starts_only_once_the_handler_is_written(is_proxy, tmp_path, monkeypatch):
    celery = pytest.importorskip("celery")
    app, other_app = (celery.Celery(broker="memory://", set_as_current=False) for _ in range(2))
    package = generated(CELERY_SPEC)
    sessions = sessionmaker(create_engine(f"sqlite:///{tmp_path}/db", poolclass=NullPool))
    module(package, "transport").add_tasks(celery.local.Proxy(lambda: app) if is_proxy else app, sessions)
    with pytest.raises(SystemExit, match="still the generated skeleton"):
        app.WorkController(pool="threads")
    other_app.WorkController(pool="threads")
    monkeypatch.setattr(module(package, "handlers.credit"), "handle", lambda session, message: None)
    assert "tasks.credit" in app.WorkController(pool="threads").app.tasks
