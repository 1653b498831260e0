"""A revision races with deliveries. It may refuse or time out, but no message is lost or applied twice."""

from functools import partial

import pytest

from tests.product.interleavings.conftest import on_main_levels
from tests.product.interleavings.explorer import search
from tests.product.interleavings.explorer.run import Race, Violation, in_turn
from tests.product.interleavings.rollout import UNDECODABLE, VALID, Rollout


@pytest.fixture
def database(request, open_database):
    """Each scenario has another schema, so these tests share no database."""
    return open_database(*request.param)


def drop_dead_letters(database, racing, has_locks=True):
    """An instance of the previous release stores a dead letter, and the revision drops the table."""
    rollout = Rollout(database, "remove_dead_letters", position=1, has_locks=has_locks)
    return race_with_revision(rollout, {"previous": UNDECODABLE, "new": VALID}, racing)


def contract_key(database, racing, has_locks=True):
    """Both releases receive a copy of one message, and the revision drops the old key."""
    rollout = Rollout(database, "add_source", position=2, has_locks=has_locks)
    return race_with_revision(rollout, {"previous": VALID, "new": VALID}, racing)


def race_with_revision(rollout, messages, racing):
    """The releases in `racing` are actors of their own. Any other receives its message after the revision."""
    instances = {release: rollout.instance(release, message) for release, message in messages.items()}
    actors = {release: instances.pop(release) for release in racing}
    return Race({**actors, "revision": in_turn(rollout.migrate, *instances.values())}, rollout.check)


def expand_key(database):
    """The new release is deployed once the revision has succeeded, and receives a copy of the same message."""
    rollout = Rollout(database, "add_source", position=1)
    deploy = rollout.instance("new", VALID)

    def migrate_and_deploy(actor):
        if rollout.migrate(actor):
            deploy(actor)

    return Race({"previous": rollout.instance("previous", VALID), "revision": migrate_and_deploy}, rollout.check)


@on_main_levels
def test_expand_revision(explore):
    explore(expand_key)


@pytest.mark.parametrize("release", ["previous", "new"])
@pytest.mark.parametrize("scenario", [drop_dead_letters, contract_key])
@on_main_levels
def test_contract_revision(explore, scenario, release):
    explore(partial(scenario, racing=[release]))


@pytest.mark.parametrize("scenario", [drop_dead_letters, contract_key])
@on_main_levels
def test_sample_with_both_releases(sample, scenario):
    sample(partial(scenario, racing=["previous", "new"]))


@pytest.mark.parametrize(
    ("scenario", "violation"),
    [(drop_dead_letters, "neither applied nor stored"), (contract_key, "applied twice")],
    ids=["drop_dead_letters", "contract_key"],
)
def test_contract_revision_without_its_lock_is_caught(open_database, scenario, violation):
    database = open_database("postgresql", "READ COMMITTED")
    with pytest.raises(Violation, match=violation):
        search.explore(database, partial(scenario, racing=["previous"], has_locks=False), search.WITHOUT_FAULTS)
