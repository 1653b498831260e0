"""One shared database for each server. It has the columns of every option, so it serves every way to deliver."""

from contextlib import ExitStack
from functools import cache

import pytest

from tests.conftest import missing
from tests.runtime.claims.extra_columns.harness import EVERY_CONSUMER, SPEC
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer


@pytest.fixture(scope="session")
def engine_on(tmp_path_factory):
    with ExitStack() as stack:

        @cache
        def engine(server):
            folder = tmp_path_factory.mktemp("extra_columns")
            try:
                return stack.enter_context(database(server, generated(SPEC + EVERY_CONSUMER), folder, "wal"))
            except NoServer as error:
                missing(str(error))

        yield engine
