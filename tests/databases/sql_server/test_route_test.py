"""The route test with SQL Server's drivers. The stand-in has no row locks, so its races show little."""

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from inboxgen.testing import assert_applied_once
from tests.databases.sql_server.deliveries import SPEC, apply
from tests.support.generated import generated


def check(bench, stand_in, driver, handle):
    engine = create_engine(stand_in.url(driver, bench.database))

    def deliver(message):
        with sessionmaker(engine)() as session:
            handle(session, message)
        return True

    try:
        return assert_applied_once(new_message=bench.message, deliver=deliver, effects=lambda m: bench.count(m)[0])
    finally:
        engine.dispose()


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_a_claim_passes_unless_it_is_committed_first(new_bench, stand_in, driver, runtime):
    package = generated(f"{SPEC}transaction: caller\nruntime: {runtime}\n")
    bench = new_bench(driver, package)

    def handle(session, message, commits_first=False):
        if package.claim_credit(session, package.MessageKey(message_id=message)):
            if commits_first:
                session.commit()
            apply(session, message)
        session.commit()

    assert check(bench, stand_in, driver, handle) >= 19
    with pytest.raises(AssertionError, match=r"LOST \[error\] .* INSERT INTO credits"):
        check(bench, stand_in, driver, lambda *arguments: handle(*arguments, commits_first=True))
