"""When another consumer holds one message past the lock timeout, the batch waits only once."""

from collections.abc import Callable

import pytest
from sqlalchemy import event
from sqlalchemy.orm import sessionmaker

from inboxgen.model import MYSQL_DIALECTS
from tests.runtime.batches.contention import short_timeout, uncommitted_marker
from tests.runtime.batches.shop import Shop


@pytest.mark.parametrize("held", [0, 5], ids=["the first key", "another one"])
def test_lock_timeout_leaves_unprocessed_messages_in_progress(shop: Shop, held: int) -> None:
    engine = short_timeout(shop)
    sessions = sessionmaker(engine)
    done, new = shop.messages(2), shop.messages(8)
    shop.deliver(done)
    timeouts = []
    event.listen(engine, "handle_error", lambda context: timeouts.append(context.statement))
    with uncommitted_marker(shop, sorted(new)[held]):
        results = shop.deliver([*new, *done], sessions=sessions)
    # If the marker lookup blocks too, it cannot find the duplicate.
    looked_up = "IN_PROGRESS" if shop.engine.dialect.name in MYSQL_DIALECTS else "DUPLICATE"
    assert results == ["IN_PROGRESS"] * 8 + [looked_up] * 2
    assert len(timeouts) == (2 if looked_up == "IN_PROGRESS" else 1), timeouts
    assert shop.processed_exactly(done)
    assert shop.deliver([*new, *done], sessions=sessions) == ["PROCESSED"] * 8 + ["DUPLICATE"] * 2
    engine.dispose()


def test_uncommitted_marker_is_no_duplicate_at_read_uncommitted(shop_on: Callable[..., Shop]) -> None:
    shop = shop_on("mariadb")
    engine, messages = short_timeout(shop, isolation_level="READ UNCOMMITTED"), shop.messages(3)
    with uncommitted_marker(shop, messages[1]):
        assert shop.deliver(messages, sessions=sessionmaker(engine))[1] == "IN_PROGRESS"
    engine.dispose()
