import pytest
import sqlalchemy as sa

from tests.runtime.operations.conftest import call
from tests.runtime.outbox.commands.harness import Deployment
from tests.support import trees

__all__ = ["call"]


@pytest.fixture
def deploy(call):
    """Provide a function that creates a package's tables. The default is the example `outbox`."""
    engines = []

    def create(url, package=None):
        package = package or trees.package("outbox")
        engines.append(sa.create_engine(url))
        package.Marker.metadata.create_all(engines[-1])
        return Deployment(package, engines[-1], call)

    yield create
    for engine in engines:
        engine.dispose()
