"""The application of tests/runtime/caller, with `claim_*` instead of a block."""

from contextlib import nullcontext

import pytest
from sqlalchemy.ext.asyncio import async_session
from sqlalchemy.util import await_only

from tests.runtime.caller import conftest as blocks
from tests.runtime.caller.application import SPEC, Application
from tests.runtime.caller.modes import Claiming, Managed
from tests.runtime.claims.standalone.specs import NO_EXTRAS

observers = blocks.observers
pytest_pyfunc_call = blocks.pytest_pyfunc_call


class Claimant(Application):
    def claim(self, session, consumer="credit", key=None):
        claim = getattr(self.package, f"claim_{consumer}")
        result = claim(async_session(session) or session, key or self.package.MessageKey(message_id=self.message))
        return self.awaited(result)

    def awaited(self, result):
        return await_only(result) if self.is_async else result

    def block(self, session, consumer="credit"):
        return nullcontext(self.claim(session, consumer))


@pytest.fixture(params=["none", "copy"])
def runtime(request):
    return request.param


@pytest.fixture
def extras():
    """Return the spec's `extras`. A test or module that needs an extra overrides this fixture."""
    return NO_EXTRAS


@pytest.fixture
def settings(runtime, extras):
    return f"runtime: {runtime}\n" + (extras if runtime == "none" else "")


@pytest.fixture(params=blocks.drivers_of("sqlite", "postgresql", "mariadb", "mysql"))
def app(request, observers, monkeypatch, settings):
    return Claimant(*blocks.connect(request.param, observers, monkeypatch), spec=SPEC + settings)


@pytest.fixture(params=["managed", "caller"])
def mode(request, app, settings):
    return Managed(app, settings) if request.param == "managed" else Claiming(app)
