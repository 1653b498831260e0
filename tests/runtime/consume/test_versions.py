"""When instances receive an entity's versions in any order, the newest is the last to take effect."""

from collections.abc import Callable
from uuid import uuid4

import pytest

from tests.runtime.consume.conftest import EVERY_LEVEL, Race
from tests.runtime.consume.instance_pool import Instance
from tests.runtime.consume.versions import ON_MSSQL, applied, deliver, deliver_at_random, versioned
from tests.support.generated import Change


def test_random_orders_end_at_the_newest(race: Race) -> None:
    race = versioned(race)
    for entity, outcomes in deliver_at_random(race).items():
        versions = applied(race, entity)
        assert versions == sorted(set(versions)) and versions[-1] == 8
        assert sorted(outcomes) == ["OUTDATED"] * (8 - len(versions)) + ["PROCESSED"] * len(versions)


def start(race: Race, instance: Instance, entity: str, version: int, *, hold: bool = False) -> None:
    instance.deliver(race.job(message=f"{entity} {version}", change=[entity, version], hold=hold))
    instance.receive("holding" if hold else "claiming")


def first_versions(race: Race, first: int, second: int) -> list[str]:
    """Apply the first two versions of an entity concurrently, so that the second instance waits for the first."""
    entity = uuid4().hex
    winner, loser = race.instance_pool.take(2)
    start(race, winner, entity, first, hold=True)
    start(race, loser, entity, second)
    race.await_blocked([loser])
    winner.resume()
    return [winner.end(), loser.end(), f"ends at {applied(race, entity)[-1]}"]


@pytest.mark.parametrize(("first", "second", "outcomes"), [(7, 8, "PROCESSED"), (8, 7, "OUTDATED")])
def test_concurrent_first_versions_end_at_the_newest(
    default_race: Race, first: int, second: int, outcomes: str
) -> None:
    assert first_versions(versioned(default_race), first, second) == ["PROCESSED", outcomes, "ends at 8"]


def test_handler_error_rolls_back_the_version(default_race: Race) -> None:
    race, entity = versioned(default_race), uuid4().hex
    (instance,) = race.instance_pool.take(1)
    start(race, instance, entity, 7, hold=True)
    instance.resume("raise")
    assert instance.end() == "Rejected OTHER"
    assert deliver(race, instance, entity, 7) == "PROCESSED"
    assert deliver(race, instance, entity, 7) == "DUPLICATE"
    assert applied(race, entity) == [7]


# SQLite has one writer at a time.
@pytest.mark.parametrize("race", [pair for pair in EVERY_LEVEL if pair[0] != "sqlite"], indirect=True, ids=str)
def test_other_entities_are_not_blocked(race: Race) -> None:
    """This holds for new and existing entities on either side of it in the index."""
    race, entity = versioned(race), uuid4().hex
    holder, other = race.instance_pool.take(2)
    neighbours = [f"{entity} before", f"{entity}s", f"{entity[:-1]}", f"{entity}z"]
    for neighbour in neighbours[:2]:
        assert deliver(race, other, neighbour, 1) == "PROCESSED"
    start(race, holder, entity, 1, hold=True)
    for neighbour in neighbours:
        assert deliver(race, other, neighbour, 2) == "PROCESSED"
    holder.resume()
    assert holder.end() == "PROCESSED"


VERSION_TABLE = "_core/ignore_older/table"
# The statements for SQL Server also run on PostgreSQL.
AS_ON_MSSQL = (
    Change(VERSION_TABLE, 'with_hint(self.table, "WITH (UPDLOCK)", "mssql")', "with_for_update()"),
    Change(VERSION_TABLE, 'case "mssql":', 'case "postgresql":'),
)


def test_lock_then_write(make_race: Callable[[str, str], Race]) -> None:
    race = versioned(make_race("postgresql", "READ COMMITTED"), *AS_ON_MSSQL, spec=ON_MSSQL)
    assert first_versions(race, 7, 8) == ["PROCESSED", "PROCESSED", "ends at 8"]
    assert first_versions(race, 8, 7) == ["PROCESSED", "OUTDATED", "ends at 8"]
    for entity in deliver_at_random(race):
        assert applied(race, entity)[-1] == 8
    no_second_read = Change(
        VERSION_TABLE, "except IntegrityError:", "except IntegrityError:\n                return False"
    )
    race = versioned(race, *AS_ON_MSSQL, no_second_read, spec=ON_MSSQL)
    assert first_versions(race, 7, 8) == ["PROCESSED", "OUTDATED", "ends at 7"]


def test_lock_then_write_does_not_trust_a_snapshot(make_race: Callable[[str, str], Race]) -> None:
    race = versioned(make_race("postgresql", "REPEATABLE READ"), *AS_ON_MSSQL, spec=ON_MSSQL)
    assert first_versions(race, 7, 8) == ["PROCESSED", "IntegrityError CONFLICT", "ends at 7"]
