"""If the database user cannot store results, the missing privilege is logged and the message is retried."""

import logging
from collections.abc import Callable
from dataclasses import replace

import pytest

from tests.runtime.guards.delivery import Counter
from tests.runtime.guards.roles import SERVERS, give, grants, role
from tests.runtime.inbox.shop import Shop


@pytest.mark.parametrize("on", SERVERS)
def test_missing_update_privilege_is_logged_and_transient(
    on: str, shop_on: Callable[[str], Shop], caplog: pytest.LogCaptureFixture
) -> None:
    shop = shop_on(on)
    counter = Counter(shop.package, shop.engine)
    needed = grants(shop.package, on)
    with role(counter) as engine:
        limited = replace(shop, engine=engine)
        give(counter, engine, [grant.replace(", UPDATE", "") for grant in needed])
        with caplog.at_level(logging.ERROR), pytest.raises(Exception, match="denied") as raised:
            limited.deliver("credit", shop.message(), shop.note("first"))
        assert shop.package.classify(raised.value).name == "TRANSIENT"
        assert "UPDATE" in needed[0] and needed[0] in caplog.text
        give(counter, engine, needed)
        for outcome in ("PROCESSED", "DUPLICATE"):
            assert limited.deliver("credit", shop.message(), shop.note("first")).outcome.name == outcome
