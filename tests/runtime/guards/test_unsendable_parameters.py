"""After a parameter that the driver cannot send, the next message on that pool takes effect once."""

import json
import subprocess
import sys

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from tests.runtime.guards import async_delivery
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, apply, fail, rolled_back
from tests.runtime.guards.pg8000_errors import HALF_AN_EMOJI
from tests.support import shop
from tests.support.generated import SYNC, environment, generated
from tests.support.warm_start import warm

ONE_CONNECTION = {"pool_size": 1, "max_overflow": 0}
# The failing delivery shows that the connection still begins a transaction.
AFTERWARDS = [rolled_back("LookupError"), PROCESSED, DUPLICATE]
# These drivers raise an error of their own in place of Python's.
WRAPPED_ERRORS = {"asyncpg": "DataError", "mysqlconnector": "ProgrammingError"}


def encoding_error(url):
    return WRAPPED_ERRORS.get(url.get_driver_name(), "UnicodeEncodeError")


def send_bad_string(session, _message):
    return session.execute(shop.credit(HALF_AN_EMOJI))


def test_sync_driver(driver_case, counter_on, request):
    bad, drivername = driver_case
    engine = create_engine(bad.engine.url.set(drivername=drivername), **ONE_CONNECTION)
    request.addfinalizer(engine.dispose)
    sessions = sessionmaker(engine)
    result = bad.deliver(send_bad_string, sessions=sessions)
    assert result == rolled_back(encoding_error(engine.url))
    good = counter_on(bad.on)
    assert [good.deliver(handler, sessions=sessions) for handler in (fail, apply, apply)] == AFTERWARDS


def test_async_driver(async_deliverer):
    async def apply_and_fail(session, message):
        await session.run_sync(fail, message)

    handlers = (send_bad_string, apply_and_fail, async_delivery.apply, async_delivery.apply)
    result, *later = async_deliverer.run(*handlers, **ONE_CONNECTION)
    assert result == rolled_back(encoding_error(async_deliverer.url))
    assert later == AFTERWARDS


@pytest.mark.tier("slow")
@pytest.mark.parametrize("mode", ["", "transaction: caller\n"], ids=["managed", "caller"])
@pytest.mark.parametrize("runtime", ["", "runtime: none\nextras: []\n"], ids=["copy", "standalone"])
def test_each_package_recovers_pg8000(counter_on, runtime, mode):
    pytest.importorskip("pg8000")
    package = generated(SYNC + runtime + mode)
    url = counter_on("postgresql").engine.url.render_as_string(hide_password=False)
    command = [sys.executable, "-m", "tests.runtime.guards.pg8000_errors", package.__name__, url]
    report = json.loads(subprocess.check_output(command, env=warm(environment()), timeout=60))

    assert {name: (case["status"], case["keeps_connection"]) for name, case in report.items()} == {
        "bad_string": ("OTHER", True),
        "bad_json": ("OTHER", True),
        "bad_string_outside_a_delivery": (None, True),
        "caught_around_a_savepoint": ("PROCESSED", True),
        "caught_from_a_bind_processor": ("PROCESSED", True),
        "caught_from_a_hook_with_the_name_of_a_pg8000_function": ("PROCESSED", True),
        "undecodable_row": ("OTHER", False),
    }
    for name, case in report.items():
        assert (case["next_message"], case["credits"]) == (["OTHER", "PROCESSED", "DUPLICATE"], 1), name
