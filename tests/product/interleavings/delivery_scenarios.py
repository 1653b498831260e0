"""Scenarios in which actors deliver messages at the same time."""

from tests.product.interleavings.broker import Message
from tests.product.interleavings.explorer.run import Race
from tests.product.interleavings.shop import Shop

# The messages that each worker receives together.
DELIVERIES = {
    "copies": [[Message("credit")], [Message("credit")]],
    "three copies": [[Message("credit")], [Message("credit")], [Message("credit")]],
    "overlapping batches": [
        [Message("ledger", "a"), Message("ledger", "b")],
        [Message("ledger", "c"), Message("ledger", "b"), Message("ledger", "a")],
    ],
    "another payload": [[Message("ledger", cents=1)], [Message("ledger", cents=2)]],
    "copies of a version": [[Message("balance")], [Message("balance")]],
    "a newer version": [[Message("balance", "a", 1)], [Message("balance", "b", 2)]],
    "external copies, retried": [[Message("card")], [Message("card")]],
    "external copies, parked": [[Message("mail")], [Message("mail")]],
}


def deliveries(name, first_fails, open_shop=Shop):
    def scenario(database):
        shop = open_shop(database)
        actors = {}
        for number, messages in enumerate(DELIVERIES[name], start=1):
            error = RuntimeError("the handler failed") if first_fails and number == 1 else None
            actors[f"worker {number}"] = shop.worker(*messages, error=error)
        return Race(actors, shop.check)

    return scenario
