"""Deliver versioned entity changes from concurrent instances."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from random import Random
from uuid import uuid4

from sqlalchemy import select

from tests.runtime.consume.conftest import Race
from tests.runtime.consume.instance_pool import Instance
from tests.support import shop
from tests.support.generated import SYNC, Change, generated

SPEC = SYNC.replace(
    "[credit, email]",
    "{credit: {handles: OrderChanged, ignore_older: {entity: order, version: version, carries: state}}}\n"
    "messages: {OrderChanged: {order: string, version: bigint}}",
)

ON_MSSQL = SPEC.replace("mariadb]", "mariadb, mssql]")


def versioned(race: Race, *changes: Change, spec: str = "") -> Race:
    """Return the race with a package that ignores older versions, and create its table."""
    package = generated(spec or (ON_MSSQL if race.on == "mssql" else SPEC), changes=changes)
    package.models.Base.metadata.create_all(race.engine)
    return replace(race, package=package)


def deliver(race: Race, instance: Instance, entity: str, version: int) -> str:
    """Deliver an entity change, retrying after transient errors."""
    while True:
        outcome = race.deliver(instance, message=f"{entity} {version}", change=[entity, version])
        if not outcome.endswith(" TRANSIENT"):
            return outcome


def deliver_at_random(race: Race, *, processes: int = 4, entities: int = 2, versions: int = 8) -> dict[str, list[str]]:
    """Deliver every version of new entities in random order, and return the outcomes by entity."""
    names = [uuid4().hex for _ in range(entities)]
    changes = [(name, version) for name in names for version in range(1, versions + 1)]
    Random(race.message).shuffle(changes)
    instances = race.instance_pool.take(processes)

    def work(number: int) -> list[tuple[str, str]]:
        return [(name, deliver(race, instances[number], name, at)) for name, at in changes[number::processes]]

    with ThreadPoolExecutor(processes) as pool:
        outcomes = [pair for part in pool.map(work, range(processes)) for pair in part]
    return {name: [outcome for entity, outcome in outcomes if entity == name] for name in names}


def applied(race: Race, entity: str) -> list[int]:
    """Return the versions that took effect, in order."""
    query = select(shop.credits.c.message).where(shop.credits.c.message.startswith(entity)).order_by(shop.credits.c.id)
    with race.engine.connect() as connection:
        return [int(message.split()[-1]) for message in connection.scalars(query)]
