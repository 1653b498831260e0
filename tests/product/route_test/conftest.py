"""A shop for each driver. No test may leave a listener behind."""

from types import SimpleNamespace

import pytest

from tests.product.route_test.harness import Shop, registered_listeners
from tests.runtime.caller import conftest as caller

observers = caller.observers
# A route test has about 20 schedules, so the drivers that MySQL shares with MariaDB are not all repeated on MySQL.
EVERY_DRIVER = [*(name for name in caller.ALL_DRIVERS if not name.endswith("-mysql")), "pymysql-on-mysql"]
on_every_driver = pytest.mark.parametrize("shop", EVERY_DRIVER, indirect=True)
on_every_driver_and_server = pytest.mark.parametrize("shop", caller.ALL_DRIVERS, indirect=True)


def on(*drivers):
    return pytest.mark.parametrize("shop", drivers, indirect=True)


@pytest.fixture(params=caller.drivers_of("sqlite", "postgresql", "mariadb", "mysql"))
def shop(request, observers, monkeypatch):
    return Shop(*caller.connect(request.param, observers, monkeypatch))


@pytest.fixture(autouse=True)
def listeners_are_removed():
    yield
    assert registered_listeners() == []


@pytest.fixture
def doubts(monkeypatch):
    """Collect the text of the route test's warnings, which no warning filter sees."""
    shown = []
    show = SimpleNamespace(showwarning=lambda warning, *_: shown.append(str(warning)))
    monkeypatch.setattr("inboxgen.testing.warnings", show)
    return shown
