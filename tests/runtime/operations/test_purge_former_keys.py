"""purge.sql keeps a marker under a dead letter's former key, even one that had expired before the failure."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from inboxgen.dialects.purge import rules_stamp
from inboxgen.model.history import History
from inboxgen.targets.sql.purge import purge_scripts
from tests.runtime.external_effects.conftest import skip_without_server
from tests.runtime.guards.roles import SERVERS
from tests.runtime.operations.specs import EXTENDED_KEY_SPEC, extended_inbox
from tests.runtime.operations.tools import execute
from tests.support.databases import database
from tests.support.generated import generated

pytestmark = pytest.mark.tier("slow")

FORMER_KEY = {"event": uuid4(), "label": 'é "😀" \\', "token": b"\xab\x00z", "serial": 2**62 + 1, "tenant": "unknown"}
OTHER_VALUES = {"event": uuid4(), "label": "other", "token": b"other", "serial": 2**62, "tenant": "globex"}


@pytest.fixture(params=[*SERVERS, "sqlite"])
def engine(request, tmp_path):
    with skip_without_server(), database(request.param, generated(EXTENDED_KEY_SPEC), tmp_path) as engine:
        yield engine


def test_the_marker_stays_until_its_dead_letter_is_resolved(engine, tmp_path):
    package = generated(EXTENDED_KEY_SPEC)
    script = next(file.text for file in purge_scripts(extended_inbox(tmp_path)) if engine.name in file.path)
    expired = datetime.now(UTC) - timedelta(days=100)
    marker = {"consumer": "credit", "received_at": expired, "processed_at": expired, **FORMER_KEY}
    for key in (package.MessageKey(**FORMER_KEY | {"tenant": "acme"}), None):
        package.record_failure(sessionmaker(engine), "credit", key, b"{}", {}, package.PermanentFailure())

    def purge_after(statement):
        with engine.begin() as connection:
            connection.execute(statement)
        execute(engine, script)
        with engine.connect() as connection:
            return connection.execute(sa.select(*package.Marker.__table__.c[*FORMER_KEY])).mappings().all()

    unrelated = [marker | {name: value} for name, value in OTHER_VALUES.items()]
    assert purge_after(sa.insert(package.Marker).values([marker, *unrelated])) == [FORMER_KEY]
    letters = package.models.DeadLetter
    with_former_name = sa.func.replace(letters.message_key, "label", "title")
    assert purge_after(sa.update(letters).values(message_key=with_former_name)) == [FORMER_KEY]
    assert purge_after(sa.delete(letters)) == []


@pytest.mark.parametrize("engine", ["sqlite"], indirect=True)
def test_a_marker_from_between_two_key_changes_stays(engine, tmp_path):
    package = generated(EXTENDED_KEY_SPEC)
    history = History(backfills=(("label", "none"), ("tenant", "unknown")))
    scripts = purge_scripts(replace(extended_inbox(tmp_path), history=history))
    key = package.MessageKey(**FORMER_KEY | {"tenant": "acme"})
    package.record_failure(sessionmaker(engine), "credit", key, b"{}", {}, package.PermanentFailure())
    expired = datetime.now(UTC) - timedelta(days=100)
    marker = {"consumer": "credit", "received_at": expired, "processed_at": expired, **FORMER_KEY}
    with engine.begin() as connection:
        connection.execute(sa.insert(package.Marker).values([marker, marker | {"tenant": "globex"}]))
    execute(engine, next(file.text for file in scripts if engine.name in file.path))
    with engine.connect() as connection:
        assert connection.scalars(sa.select(package.Marker.tenant)).all() == ["unknown"]


def test_a_script_from_before_the_key_change_is_outdated(tmp_path):
    inbox = extended_inbox(tmp_path)
    assert rules_stamp(inbox) != rules_stamp(replace(inbox, history=History()))
