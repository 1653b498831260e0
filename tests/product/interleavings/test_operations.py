"""Commands race with a delivery of the same message, with an expiring lease, and with each other."""

from functools import partial
from itertools import combinations

import pytest

from tests.product.interleavings.broker import Message
from tests.product.interleavings.conftest import on_main_levels, on_servers, on_sqlite
from tests.product.interleavings.explorer.run import Race, in_turn
from tests.product.interleavings.operations import OperatedShop

CARD, CREDIT, MAIL = Message("card"), Message("credit"), Message("mail")
FAILURE = RuntimeError  # a class, so that each handler raises an exception of its own
NO_REPLY = TimeoutError


def claim_of(message):
    return message.id, "--consumer", message.consumer, "--reason", "checked"


def park_unsent_mail(shop):
    return shop.store_dead_letter(MAIL, NO_REPLY)


def park_sent_mail(shop):
    """The provider sent the mail but did not reply, so any further call is a repetition."""
    letter = park_unsent_mail(shop)
    shop.calls.append((MAIL, "the first attempt"))
    return letter


def actor_named(name, shop, message, letter=None):
    """Return the work of a command or a delivery that concerns this message."""
    if name in ("drop", "release --done"):
        shop.give_up(message)
    builders = {
        "copy": lambda: shop.worker(message),
        "purge": lambda: shop.operator("purge"),
        "purge.sql": shop.scheduler,
        "sweep": lambda: shop.operator("sweep"),
        "replay": lambda: shop.careful_operator("dead-letters", "replay", letter, "--not-done"),
        "drop": lambda: shop.operator("dead-letters", "drop", letter),
        "park": lambda: shop.operator("park", *claim_of(message)),
        "release": lambda: shop.careful_operator("release", *claim_of(message)),
        "release --done": lambda: shop.operator("release", *claim_of(message), "--done"),
    }
    return builders[name]()


def old_parked_mail(names, shop):
    letter = park_unsent_mail(shop)
    shop.age()
    return {f"{name} {number}": actor_named(name, shop, MAIL, letter) for number, name in enumerate(names, start=1)}


def delivery_with_expiring_lease(name, shop):
    # Releasing an attempt that is still running is safe only where the provider recognizes the repetition.
    message = CARD if name in ("park", "release") else MAIL
    return {"worker": shop.worker(message), name: in_turn(shop.clock(), actor_named(name, shop, message))}


def replay_with_expiring_lease(name, shop):
    letter = park_unsent_mail(shop)
    replay, other = (actor_named(each, shop, MAIL, letter) for each in ("replay", name))
    return {"replay": replay, name: in_turn(shop.clock(), other)}


def expired_marker(name, shop):
    """The second actor replaces the marker that the first is about to delete."""
    shop.process_long_ago(CREDIT)
    replace = in_turn(shop.worker(CREDIT), shop.scheduler(), shop.worker(CREDIT))
    return {name: actor_named(name, shop, CREDIT), "worker": replace}


def expired_external_marker(name, shop):
    shop.process_long_ago(MAIL)
    return {name: actor_named(name, shop, MAIL), "worker": shop.worker(MAIL)}


def replay_of_another_payload(name, shop):
    shop.process(Message("ledger", cents=1))
    letter = shop.store_dead_letter(Message("ledger", cents=2))
    shop.age()
    return {name: actor_named(name, shop, CREDIT), "replay": shop.operator("dead-letters", "replay", letter)}


def failing_delivery(name, shop):
    return {"worker": shop.worker(MAIL, error=NO_REPLY), name: actor_named(name, shop, MAIL)}


def copy_of_a_dead_letter(action, shop):
    letter = shop.store_dead_letter(CREDIT, FAILURE)
    if action == "drop":
        shop.acknowledged.clear()  # the operator gives up this copy, but not the worker's
    return {action: shop.operator("dead-letters", action, letter), "worker": shop.worker(CREDIT)}


def failing_replay_and_replay(shop):
    replay = ("dead-letters", "replay", shop.store_dead_letter(CREDIT, FAILURE))
    return {"replay 1": shop.operator(*replay, error=FAILURE), "replay 2": shop.operator(*replay)}


def replays_of_unsent_mail(shop):
    replay = ("dead-letters", "replay", park_unsent_mail(shop), "--not-done")
    return {"replay 1": shop.careful_operator(*replay, error=NO_REPLY), "replay 2": shop.careful_operator(*replay)}


def purge_and_completion_of_an_old_claim(shop):
    letter = park_sent_mail(shop)
    shop.age()
    drop = shop.operator("dead-letters", "drop", letter)
    return {"purge": shop.operator("purge"), "drop": drop, "worker": shop.worker(MAIL)}


def release_as_done_and_replay_and_copy(shop):
    replay = shop.operator("dead-letters", "replay", park_sent_mail(shop))
    release = shop.operator("release", *claim_of(MAIL), "--done")
    return {"release": release, "replay": replay, "worker": shop.worker(MAIL)}


def variants(prepare_actors, *names):
    return {f"{prepare_actors.__name__}, {name}": partial(prepare_actors, name) for name in names}


PURGES = ("purge", "purge.sql")
PAIRS = [
    *combinations(("copy", *PURGES, "sweep", "replay", "drop", "park", "release"), 2),
    ("copy", "release --done"),
    ("replay", "release --done"),
]
RACES = {
    **{f"old_parked_mail, {' and '.join(pair)}": partial(old_parked_mail, pair) for pair in PAIRS},
    **variants(delivery_with_expiring_lease, *PURGES, "sweep", "park", "release"),
    **variants(replay_with_expiring_lease, "copy", "drop"),
    **variants(expired_marker, *PURGES),
    **variants(expired_external_marker, *PURGES),
    **variants(replay_of_another_payload, *PURGES),
    **variants(failing_delivery, "sweep", "release"),
    **variants(copy_of_a_dead_letter, "replay", "drop"),
    "failing_replay_and_replay": failing_replay_and_replay,
    "replays_of_unsent_mail": replays_of_unsent_mail,
}


def operations(prepare_actors):
    def scenario(database):
        shop = OperatedShop(database)
        return Race(prepare_actors(shop), shop.check)

    return scenario


@pytest.mark.parametrize("name", RACES)
@on_servers
def test_operations(explore, name):
    explore(operations(RACES[name]))


@pytest.mark.parametrize(
    "name",
    [
        *(f"old_parked_mail, copy and {other}" for other in PURGES),
        *(f"old_parked_mail, purge and {other}" for other in ("drop", "park")),
        *(f"old_parked_mail, purge.sql and {other}" for other in ("sweep", "replay")),
        "old_parked_mail, sweep and replay",
        *(f"expired_external_marker, {other}" for other in PURGES),
        "replay_of_another_payload, purge.sql",
    ],
)
@on_sqlite
def test_operations_on_sqlite(explore, name):
    explore(operations(RACES[name]))


@pytest.mark.parametrize("prepare_actors", [purge_and_completion_of_an_old_claim, release_as_done_and_replay_and_copy])
@on_main_levels
def test_sample_with_a_sent_mail(sample, prepare_actors):
    sample(operations(prepare_actors))
