"""The grants in `schema.sql` are sufficient. If one is missing, the message stays with the broker."""

from collections.abc import Callable
from dataclasses import replace
from uuid import uuid4

import pytest
from sqlalchemy.exc import DBAPIError

from tests.runtime.dead_letters.harness import Harness, fail
from tests.runtime.guards.delivery import Counter
from tests.runtime.guards.roles import SERVERS, give, grants, role


@pytest.mark.parametrize("on", SERVERS)
def test_each_privilege_is_required(on: str, harness_on: Callable[..., Harness]) -> None:
    harness = harness_on(on)
    counter, (*others, of_letters) = Counter(harness.package, harness.engine), grants(harness.package, on)
    assert "orders_dead_letters" in of_letters
    for lacking in ("SELECT, ", "INSERT, ", "UPDATE, ", ", DELETE", ""):
        with role(counter) as engine:
            give(counter, engine, [*others, of_letters.replace(lacking, "")])
            limited = replace(harness, engine=engine, id=uuid4().hex)
            try:
                ends = [limited.deliver(handler=fail), limited.deliver(redelivered=True)]
            except DBAPIError as error:
                assert harness.package.classify(error).name == "TRANSIENT"
                ends = []
            assert ("PROCESSED" in ends) == (not lacking), (lacking, ends)
