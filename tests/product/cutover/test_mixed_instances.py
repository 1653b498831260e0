"""While old and new instances run together, the guide's code adds no fault, except for the styles that it names."""

import pytest
import sqlalchemy as sa

from tests.product.cutover import old_code
from tests.product.cutover.events import Event, failing
from tests.product.cutover.instances import new_instance, old_instance
from tests.product.cutover.old_code import MIDWAY, SUITABLE_STYLES, OldRow, Outage
from tests.product.cutover.scenarios import SCENARIOS, added_faults, faults, overlap

# The other databases get a style that commits early, where their locks and snapshots matter most.
MIXES = [
    *((style, "postgresql") for style in SUITABLE_STYLES),
    (old_code.early_commit_with_cleanup, "mysql"),
    (old_code.early_commit, "sqlite"),
]


@pytest.mark.parametrize(("style", "on"), MIXES)
def test_no_mix_does_worse_than_old_instances_alone(database_on, style, on):
    added = {name: added_faults(database_on(on), style, new_instance(), each) for name, each in SCENARIOS.items()}
    expected = {name: set() for name in SCENARIOS}
    if style is old_code.row_last_with_two_commits:
        # Old instances lose this race up to their last commit. Against a new instance, it lasts until the real one.
        expected["late race"] = faults(database_on(on), style, SCENARIOS["race"], *[old_instance] * 3)
        assert "repeated first row" in expected["late race"]
    assert added == expected


@pytest.mark.parametrize(
    ("style", "scenario", "fault"),
    [
        (old_code.early_commit_without_a_unique_key, "race", "repeated second row"),
        (old_code.retries_a_failed_row_by_reading, "race of retries", "repeated second row"),
        (old_code.reports_a_failure_as_a_success, "error", "lost second row after a resend"),
        (old_code.row_in_its_own_session, "crash after the commit", "lost second row"),
        (old_code.calls_a_service_between_commits, "error", "repeated call"),
    ],
)
def test_a_style_that_the_guide_names_does_worse(postgresql, style, scenario, fault):
    assert fault in added_faults(postgresql, style, new_instance(), SCENARIOS[scenario])


def test_a_check_after_a_commit_does_worse_only_with_a_lasting_snapshot(database_on):
    def added_at(level):
        style = old_code.checks_under_a_lock_after_a_commit
        return added_faults(database_on("mysql", level), style, new_instance(), SCENARIOS["early race"])

    assert "repeated second row" in added_at(None)
    assert added_at("READ COMMITTED") == set()


def test_a_lock_that_is_held_longer_can_make_an_old_instance_lose_its_event(database_on):
    database = database_on("mysql")  # It ends the smaller transaction of a deadlock. PostgreSQL's choice is by time.

    def faults_next_to(rival):
        event, other = (Event(database.engine, old_code.locks_in_another_order_after_a_commit) for _ in range(2))
        overlap(database, MIDWAY, (event, old_instance), (other, rival))
        assert event.deliver(old_instance)
        assert other.deliver(rival)
        return event.faults() | other.faults()

    assert faults_next_to(old_instance) == set()
    assert "lost second row" in faults_next_to(new_instance())


def test_a_failed_row_is_undone_and_the_sender_must_retry(postgresql):
    def status_after_a_failure(instance):
        event = Event(postgresql.engine, old_code.failed_row_blocks_the_retry)
        assert not event.deliver(instance, reach=failing(Outage, MIDWAY))
        with postgresql.engine.connect() as connection:
            return connection.scalar(sa.select(OldRow.status).filter_by(event=event.id))

    assert status_after_a_failure(old_instance) == "failed"
    assert status_after_a_failure(new_instance()) is None
