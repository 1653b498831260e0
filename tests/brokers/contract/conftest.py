"""Run each contract case against every adapter in `adapters/`."""

import pkgutil
from contextlib import ExitStack, closing
from fnmatch import fnmatch
from functools import cache
from importlib import import_module
from pathlib import Path

import pytest
from sqlalchemy import create_engine

from tests.brokers.contract.adapter import Feature
from tests.brokers.contract.packages import Variant
from tests.brokers.contract.service import Service
from tests.brokers.transport.fault_proxy import FaultProxy
from tests.brokers.transport.workers import ForkServer
from tests.conftest import missing
from tests.support.servers import POSTGRESQL_DRIVER, NoServer, postgresql_database

FOLDER = Path(__file__).parent


@cache
def _discover():
    """Return the adapters, and a skipped parameter for each module whose client library is not installed."""
    adapters = []
    unavailable = []
    for module in pkgutil.iter_modules([str(FOLDER / "adapters")]):
        try:
            adapters += import_module(f"tests.brokers.contract.adapters.{module.name}").ADAPTERS
        except (ModuleNotFoundError, pytest.skip.Exception) as error:
            unavailable.append(pytest.param(None, id=module.name, marks=pytest.mark.skip(reason=str(error))))
    return adapters, unavailable


@pytest.hookimpl(tryfirst=True)  # puts the adapter first in each id, whenever pytest has loaded this file
def pytest_generate_tests(metafunc):
    if "adapter" not in metafunc.fixturenames:
        return
    adapters, unavailable = _discover()
    if marker := metafunc.definition.get_closest_marker("adapters"):
        left_out = _matching(marker.kwargs.get("without", ()))
        adapters = [adapter for adapter in _matching(marker.args) if adapter not in left_out]
    available = [pytest.param(adapter, id=adapter.name) for adapter in adapters]
    metafunc.parametrize("adapter", available + unavailable, indirect=True)


def _matching(patterns):
    """Return the adapters whose names match. A misspelled pattern is an error, because it would drop cases."""
    adapters, unavailable = _discover()
    for pattern in patterns:
        if not unavailable and not any(fnmatch(adapter.name, pattern) for adapter in adapters):
            pytest.fail(f"no adapter has a name like {pattern!r}", pytrace=False)
    return [adapter for adapter in adapters if any(fnmatch(adapter.name, pattern) for pattern in patterns)]


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(name):
    """Leave out the cases that need a feature that their broker lacks, before any matrix is reduced.

    `pytest_generate_tests` cannot do this, because it does not see the markers of a test's other parameters.
    """
    cases = yield
    if not isinstance(cases, list):
        return cases
    applicable = [case for case in cases if _applies(case)]
    if not applicable:
        pytest.fail(f"{name} would never run: none of its adapters has the features that it needs", pytrace=False)
    return applicable


def _applies(case):
    if not _adapter_name(case):
        return True
    adapter = case.callspec.params["adapter"]
    return all(adapter.supports(feature) for marker in case.iter_markers("needs") for feature in marker.args)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    """Sort the cases so that few xdist workers have to start each broker and generate its packages."""
    positions = [index for index, item in enumerate(items) if item.path.parent == FOLDER and _adapter_name(item)]
    grouped = sorted((items[index] for index in positions), key=_adapter_name)
    for index, item in zip(positions, grouped, strict=True):
        items[index] = item


def _adapter_name(item):
    adapter = item.callspec.params.get("adapter") if hasattr(item, "callspec") else None
    return adapter.name if adapter else ""


class Resources(ExitStack):
    """The databases, the broker and the fork server that consecutive cases share."""

    def __init__(self):
        super().__init__()
        self._engines = {}
        self._adapter = None
        self._adapter_stack = self.enter_context(ExitStack())
        self.server = None
        self.forks = None

    def switch_to(self, adapter):
        if adapter is self._adapter:
            return
        self._adapter = None
        self._adapter_stack.close()
        self.server = self._adapter_stack.enter_context(adapter.server())
        self.forks = self._adapter_stack.enter_context(closing(ForkServer()))
        self._adapter = adapter

    def engine(self, inbox):
        if inbox not in self._engines:
            try:
                url = self.enter_context(postgresql_database())
            except NoServer as error:
                missing(str(error))
            self._engines[inbox] = create_engine(url.set(drivername=POSTGRESQL_DRIVER))
            self.callback(self._engines[inbox].dispose)
        return self._engines[inbox]


@pytest.fixture(scope="session")
def resources():
    with Resources() as shared:
        yield shared


@pytest.fixture
def adapter(request):
    return request.param


@pytest.fixture
def source(adapter, resources):
    resources.switch_to(adapter)
    with adapter.source(resources.server) as created:
        yield created


@pytest.fixture
def deploy(adapter, source, resources, tmp_path):
    """A function that takes the fields of `Variant`, and returns a service without workers."""
    with ExitStack() as stack:

        def create(**fields):
            if not adapter.supports(Feature.BROKER_DEAD_LETTERS):
                fields["table"] = True
            variant = Variant(**fields)
            engine = resources.engine(variant.inbox)
            service = Service(adapter, variant, source, engine, resources.forks, tmp_path / variant.inbox)
            stack.enter_context(closing(service))
            stack.enter_context(source.attached(service))
            return service

        yield create


@pytest.fixture
def service(deploy):
    return deploy()


@pytest.fixture(params=[pytest.param("broker", marks=pytest.mark.needs(Feature.BROKER_DEAD_LETTERS)), "table"])
def destination(request):
    return request.param


@pytest.fixture
def database_proxy(resources):
    """A database URL, and the proxy that it goes through."""
    url = resources.engine(Variant().inbox).url
    with closing(FaultProxy(url.host, url.port or 5432)) as proxy:
        yield url.set(host="127.0.0.1", port=proxy.port), proxy
