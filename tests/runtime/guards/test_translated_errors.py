"""A handle_error listener that replaces every exception keeps its effect, but must not hide a lock timeout."""

import pytest
from sqlalchemy import Engine, NullPool, create_engine, event, text
from sqlalchemy.orm import sessionmaker

from tests.runtime.guards.delivery import rolled_back
from tests.support import shop
from tests.support.generated import SYNC, generated


@pytest.fixture
def translating():
    def translate(context):
        raise LookupError from context.original_exception

    event.listen(Engine, "handle_error", translate)
    yield
    event.remove(Engine, "handle_error", translate)


def test_other_errors_stay_translated(counter, translating):
    result = counter.deliver(lambda session, _: session.execute(text("SELECT nothing FROM no_such_table")))
    assert result == rolled_back("LookupError")


@pytest.mark.parametrize(
    ("runtime", "status"),
    [("", "IN_PROGRESS"), ("runtime: none\nextras: []\n", "LookupError")],
    ids=["copy", "standalone"],
)
def test_only_a_standalone_package_raises_a_translated_lock_timeout(counter_on, translating, runtime, status):
    counter = counter_on("sqlite", generated(SYNC + runtime))
    impatient = create_engine(counter.engine.url, connect_args={"timeout": 0}, poolclass=NullPool)
    with counter.engine.begin() as other_writer:
        other_writer.execute(shop.credit("another message"))
        result = counter.deliver(sessions=sessionmaker(impatient))
    assert result == rolled_back(status)
    if result.error:
        assert counter.package.classify(result.error).name == "TRANSIENT"
    counter.assert_intact()
