from unittest import mock

import pytest


@pytest.fixture(autouse=True)
def keep_faulthandler_timeout():
    """A process has one faulthandler timer, so closing a Kafka client here would cancel pytest's."""
    with mock.patch("faulthandler.dump_traceback_later"), mock.patch("faulthandler.cancel_dump_traceback_later"):
        yield
