"""A table that rejects a new message must not make it look like a duplicate."""

import pytest
from sqlalchemy.orm import Session

from tests.conftest import missing
from tests.runtime.caller.application import SPEC
from tests.runtime.guards.table_faults import TABLE_FAULTS
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer


@pytest.mark.parametrize(
    "fault",
    [pytest.param(name, id=f"{server}-{name}") for name, (server, *_) in TABLE_FAULTS.items() if server != "mysql"],
)
def test_rejected_claim_raises(fault, settings, tmp_path):
    package = generated(SPEC + settings)
    server, statements, _ = TABLE_FAULTS[fault]
    expected = package.RefusedWithoutMarker
    old, new = package.MessageKey(message_id="old"), package.MessageKey(message_id="new")
    try:
        with database(server, generated(SPEC), tmp_path, "wal") as engine, Session(engine) as session:
            assert package.claim_credit(session, old)
            session.commit()
            for statement in statements:
                session.connection().exec_driver_sql(statement)
            session.commit()
            with pytest.raises(expected):
                package.claim_credit(session, new)
            session.rollback()
            if fault == "sequence behind its table":  # The failed claim has advanced it.
                session.connection().exec_driver_sql(statements[0])
            with pytest.raises(expected), session.begin_nested():
                package.claim_credit(session, package.MessageKey(message_id="nested"))
            if fault == "trigger that returns NULL":
                assert not package.claim_credit(session, old)
    except NoServer as error:
        missing(str(error))


@pytest.mark.parametrize(
    ("server", "fault"), [("sqlite", "trigger that ignores"), ("postgresql", "trigger that returns NULL")]
)
def test_the_marker_of_another_consumer_proves_no_duplicate(server, fault, settings, tmp_path):
    package = generated(SPEC + settings)
    key = package.MessageKey(message_id="evt_1")
    try:
        with database(server, generated(SPEC), tmp_path, "wal") as engine, Session(engine) as session:
            assert package.claim_credit(session, key)
            for statement in TABLE_FAULTS[fault][1]:
                session.connection().exec_driver_sql(statement)
            session.commit()
            with pytest.raises(package.RefusedWithoutMarker):
                package.claim_email(session, key)
    except NoServer as error:
        missing(str(error))
