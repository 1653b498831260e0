"""A handle_error listener that replaces every exception must hide neither a handler's commit nor a lock timeout."""

import pytest
from sqlalchemy import Engine, NullPool, create_engine, event, text
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.delivery import PROCESSED, DeliveryResult, apply, rolled_back
from tests.runtime.guards.raw_driver import execute_raw
from tests.runtime.guards.session_factories import sessions
from tests.support import shop
from tests.support.generated import SYNC, generated


@pytest.fixture
def translating():
    def translate(context):
        raise LookupError from context.original_exception

    event.listen(Engine, "handle_error", translate)
    yield
    event.remove(Engine, "handle_error", translate)


def commit(session, message):
    apply(session, message)
    execute_raw(session, "COMMIT")


def commit_and_continue(session, message):
    commit(session, message)
    session.execute(text("SELECT 1"))


def commit_and_fail(session, message):
    commit(session, message)
    session.execute(text("SELECT nothing FROM no_such_table"))


each_handler = pytest.mark.parametrize("handler", [commit, commit_and_continue, commit_and_fail])


def expected(counter, handler):
    if counter.on not in ("mariadb", "mysql"):
        return rolled_back()
    # These cannot refuse the commit. After a failure, the marker is deleted.
    return DeliveryResult("AtomicityError", 1, 0) if handler is commit_and_fail else PROCESSED


@each_handler
def test_a_raw_commit_loses_nothing(driver_case, translating, handler):
    counter, _ = driver_case
    assert counter.deliver(handler, sessions=sessions(driver_case)) == expected(counter, handler)


@each_handler
def test_a_raw_commit_loses_nothing_with_asyncio(async_deliverer, translating, handler):
    results = async_deliverer.run(lambda session, message: session.run_sync(handler, message))
    assert results == [expected(async_deliverer.counter, handler)]


@each_handler
def test_a_raw_commit_loses_nothing_in_the_callers_transaction(counter, translating, handler):
    package = generated(SYNC + "transaction: caller\n")
    key = package.MessageKey(message_id=counter.message)
    status = "PROCESSED"
    try:
        with Session(counter.engine) as session, session.begin(), package.deduplicate_credit(session, key):
            handler(session, counter.message)
    except package.AtomicityError:
        status = "AtomicityError"
    assert counter.result(status) == expected(counter, handler)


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
