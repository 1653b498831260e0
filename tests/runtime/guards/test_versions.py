"""Versions are compared in the marker's transaction, and entity ids are compared byte by byte."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any
from uuid import uuid4

import pytest
from sqlalchemy import text
from sqlalchemy.exc import OperationalError
from sqlalchemy.orm import sessionmaker

from tests.runtime.consume.versions import SPEC
from tests.runtime.guards.async_delivery import AsyncDeliverer
from tests.runtime.guards.async_delivery import apply as apply_async
from tests.runtime.guards.cursor_listeners import NO_ROWS, ONE_ROW, listening, reusing_the_cursor
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, DeliveryResult, apply, fail, rolled_back
from tests.runtime.guards.roles import SERVERS, give, grants, role
from tests.support.features import if_newer, outcome_after
from tests.support.generated import generated

# An outdated message commits a marker and no effect.
OUTDATED = DeliveryResult("OUTDATED", 0, 1)
OPENED = Callable[..., Counter]


def versioned(counter: Counter) -> Counter:
    """Return a new message on `counter`'s database, for a package that ignores older versions."""
    package = generated(SPEC)
    package.models.Base.metadata.create_all(counter.engine)
    return Counter(package, counter.engine)


def deliver(counter: Counter, entity: object, version: object, handler: Any = apply, **options: Any) -> DeliveryResult:
    """Deliver the message as a change of an entity."""
    newer = if_newer(counter.package, "credit", entity, version, handler)
    return consumer_result(newer, counter, counter.deliver(newer.handle, **options))


def consumer_result(newer: Any, counter: Counter, result: DeliveryResult) -> DeliveryResult:
    """Convert a runtime result as the generated consumer function does."""
    runtime = counter.package.runtime
    if result.status not in runtime.Outcome.__members__:
        return result
    return replace(result, status=outcome_after(counter.package, newer, runtime.Outcome[result.status]).name)


def deliver_versions(counter: Counter, *versions: int) -> list[str]:
    """Deliver each version of a new entity as a separate message, and return the outcomes."""
    entity = uuid4().hex
    return [deliver(Counter(counter.package, counter.engine), entity, version).status for version in versions]


def test_only_newer_versions_take_effect(counter: Counter) -> None:
    counter = versioned(counter)
    assert deliver_versions(counter, 1, 3, 2, 3, 4) == ["PROCESSED", "PROCESSED", "OUTDATED", "OUTDATED", "PROCESSED"]
    assert deliver_versions(counter, -(2**63) + 1, 2**63 - 1) == ["PROCESSED", "PROCESSED"]


@pytest.mark.parametrize("sql", [NO_ROWS, ONE_ROW], ids=["no rows", "one row"])
def test_listener_may_reuse_the_cursor(counter: Counter, sql: str) -> None:
    counter = versioned(counter)
    with listening("after_cursor_execute", reusing_the_cursor(sql)):
        assert deliver_versions(counter, 1, 3, 2) == ["PROCESSED", "PROCESSED", "OUTDATED"]


def test_topics_are_stored_apart_from_their_offsets(counter: Counter) -> None:
    # Only a Kafka package copies this module, and the other tests also run without the generator.
    from inboxgen.runtime.brokers.kafka.offset_versions import KnownTopic, OffsetVersions, digest

    module = versioned(counter).package.versions
    name = uuid4().hex
    versions = OffsetVersions(table=module.VERSIONS, stored_name=name, rows_name=name, generation=1)
    topic = KnownTopic(1, digest("a_b"), "id+/", is_inherited=True)
    rules = module.RULES._replace(composite_entities=True)
    with counter.engine.begin() as connection:
        assert versions.add(topic, set(), connection)
        assert not versions.add(topic._replace(id="rival"), set(), connection)
        assert versions.known_topics(connection) == {topic}
        assert versions.highest("a_b", connection) is None
        for entity, offset in [(("a_b", "1"), 3), (("a_b", "2"), 5), (("a-b", "1"), 9)]:
            module.VERSIONS.record(connection, rules.new_version(name, entity, offset))
        assert versions.highest("a_b", connection).version == 9
        assert replace(versions, entity_has_topic=True).highest("a_b", connection).version == 5


def test_two_workers_cannot_each_add_the_first_topic(counter_on: OPENED) -> None:
    from inboxgen.runtime.brokers.kafka.offset_versions import KnownTopic, OffsetVersions, digest

    counter, name = versioned(counter_on("postgresql")), uuid4().hex
    versions = OffsetVersions(table=counter.package.versions.VERSIONS, stored_name=name, rows_name=name, generation=1)
    topic = KnownTopic(1, digest("orders"), "first", is_inherited=False)
    with counter.engine.connect() as first, counter.engine.connect() as second:
        assert versions.add(topic, set(), first)
        second.execute(text("SET LOCAL lock_timeout = '50ms'"))
        with pytest.raises(OperationalError, match="lock timeout"):
            versions.add(topic._replace(id="second"), set(), second)


def test_the_epoch_identifies_the_topic_of_a_dead_letter_without_a_topic_id(counter_on: OPENED) -> None:
    from inboxgen.runtime.brokers.kafka.offset_versions import KnownTopic, OffsetVersions, digest
    from inboxgen.runtime.decoding.delivery import Delivery
    from inboxgen.runtime.decoding.envelope import Envelope

    counter, name = versioned(counter_on("sqlite")), uuid4().hex
    table = counter.package.versions.VERSIONS
    versions = OffsetVersions(table=table, stored_name=name, rows_name=name, generation=2, epoch="new")
    former = Delivery.of(Envelope(b"", properties={"topic": "orders", "epoch": "old"}), {})
    current = Delivery.of(Envelope(b"", properties={"topic": "orders", "epoch": "new"}), {})
    with counter.engine.begin() as connection:
        assert versions.add(KnownTopic(2, digest("orders"), "id", is_inherited=True), set(), connection)
        assert "former topic" in str(versions.replay_problem(former, connection))
        assert versions.replay_problem(current, connection) is None


def test_redelivered_outdated_message_is_a_duplicate(counter: Counter) -> None:
    counter, entity = versioned(counter), uuid4().hex
    assert deliver(Counter(counter.package, counter.engine), entity, 2) == PROCESSED
    assert deliver(counter, entity, 2) == OUTDATED
    assert deliver(counter, entity, 2) == DeliveryResult("DUPLICATE", 0, 1)


def test_similar_entity_ids_stay_distinct(counter: Counter) -> None:
    counter, entity = versioned(counter), f"{uuid4()} é"
    alike = [
        entity,
        entity.upper(),
        f"{entity} ",
        f" {entity}",
        entity.replace("é", "e"),
        entity.replace("é", "e\u0301"),
    ]
    for similar in alike:
        assert deliver(Counter(counter.package, counter.engine), similar, 1) == PROCESSED


def test_entity_id_is_never_truncated(counter: Counter) -> None:
    counter = versioned(counter)
    longest = "\U0001f4e6" * 200
    for entity, version in (("", 1), (longest + "x", 1), ("a", 2**63), ("a", -(2**63))):
        with pytest.raises(ValueError, match=r"characters|version must be between"):
            deliver(counter, entity, version)
    for entity, version in ((None, 1), (uuid4(), 1), ("a", "1"), ("a", None), ("a", True)):
        with pytest.raises(TypeError, match="must be of type"):
            deliver(counter, entity, version)
    assert deliver(counter, longest, 1).status in ("PROCESSED", "OUTDATED")


@pytest.mark.parametrize("on", SERVERS)
def test_documented_grants_are_sufficient(on: str, isolated_on: OPENED) -> None:
    counter = isolated_on(on, generated(SPEC))
    with role(counter) as engine:
        give(counter, engine, grants(counter.package, on))
        sessions = sessionmaker(engine)
        assert deliver(counter, "a", 1, sessions=sessions) == PROCESSED
        assert deliver(Counter(counter.package, counter.engine), "a", 1, sessions=sessions) == OUTDATED


@pytest.mark.parametrize("on", ["postgresql", "mariadb", "sqlite"])
def test_missing_versions_table_is_transient(on: str, isolated_on: OPENED, caplog: pytest.LogCaptureFixture) -> None:
    counter = isolated_on(on, generated(SPEC))
    with counter.engine.begin() as connection:
        connection.execute(text("ALTER TABLE orders_versions RENAME TO aside"))
    counter.package.runtime.INBOX.logged_errors.clear()
    result = deliver(counter, "a", 1)
    assert result.error and counter.package.classify(result.error).name == "TRANSIENT"
    assert "migrations and grants" in caplog.text
    with counter.engine.begin() as connection:
        connection.execute(text("ALTER TABLE aside RENAME TO orders_versions"))
    assert deliver(counter, "a", 1) == PROCESSED


def test_version_of_a_failed_delivery_is_rolled_back(counter_on: OPENED) -> None:
    counter, entity = versioned(counter_on("postgresql")), uuid4().hex
    assert deliver(counter, entity, 1, fail) == rolled_back("LookupError")
    assert deliver(counter, entity, 1) == PROCESSED


def test_async_api(async_deliverer: AsyncDeliverer) -> None:
    package = generated(SPEC + "api: async\n")
    package.models.Base.metadata.create_all(async_deliverer.counter.engine)
    entity = uuid4().hex
    statuses = []
    for version in (2, 1, 3):
        counter = Counter(package, async_deliverer.counter.engine)
        one = if_newer(package, "credit", entity, version, apply_async)
        results = AsyncDeliverer(counter, async_deliverer.url.drivername).run(one.handle, one.handle)
        statuses.append([consumer_result(one, counter, result) for result in results])
    first, older, newer = statuses
    assert first == newer == [PROCESSED, DUPLICATE]
    assert older == [OUTDATED, DeliveryResult("DUPLICATE", 0, 1)]
