"""Claims that IGNORE_DUP_KEY or a trigger discards on SQL Server, with and without SET NOCOUNT."""

import pytest

from tests.databases.sql_server.deliveries import DUPLICATE, NEW, NOCOUNT_SETTINGS, REFUSED, Bench, DeliveryResult

DISCARDED = DeliveryResult("RefusedWithoutMarker", REFUSED)


@pytest.mark.parametrize("setting", NOCOUNT_SETTINGS)
def test_ignore_dup_key_still_reports_duplicates(scripted: Bench, setting: str) -> None:
    """With IGNORE_DUP_KEY, the second row is discarded without an error."""
    scripted.database.configure(ignore_dup_key=True)
    sessions = scripted.sessions(setting)
    message = scripted.message()
    assert [scripted.deliver(sessions, message) for _ in range(3)] == [NEW, DUPLICATE, DUPLICATE]


@pytest.mark.parametrize("setting", NOCOUNT_SETTINGS)
def test_instead_of_trigger_does_not_make_a_duplicate_look_new(scripted: Bench, setting: str) -> None:
    """The connection's last identity belongs to the earlier marker of the same message."""
    sessions = scripted.sessions(setting)
    first, second = scripted.message(), scripted.message()
    assert scripted.deliver(sessions, first) == NEW
    scripted.database.configure(instead_of_insert=True)
    assert scripted.deliver(sessions, first) == DUPLICATE
    assert scripted.deliver(sessions, second) == DISCARDED
    assert scripted.deliver(sessions, first) == DUPLICATE


@pytest.mark.parametrize("setting", NOCOUNT_SETTINGS)
def test_trigger_that_deletes_the_marker_is_detected(scripted: Bench, setting: str) -> None:
    scripted.database.query("CREATE TRIGGER t AFTER INSERT ON inbox BEGIN DELETE FROM inbox; END")
    message = scripted.message()
    assert scripted.deliver(scripted.sessions(setting), message) == DeliveryResult("AtomicityError", REFUSED)


@pytest.mark.parametrize("setting", NOCOUNT_SETTINGS)
def test_harmless_trigger_is_accepted(scripted: Bench, setting: str) -> None:
    scripted.database.query("CREATE TRIGGER t AFTER INSERT ON inbox BEGIN INSERT INTO orders VALUES (NULL, 1); END")
    sessions = scripted.sessions(setting)
    message = scripted.message()
    assert [scripted.deliver(sessions, message), scripted.deliver(sessions, message)] == [NEW, DUPLICATE]


def test_marker_with_the_id_of_an_earlier_insert_is_processed_once(scripted: Bench, driver: str) -> None:
    """On pymssql, SCOPE_IDENTITY() then looks unchanged, so the claim is rolled back and repeated."""
    scripted.database.query("UPDATE sqlite_sequence SET seq = 0 WHERE name = 'credits'")
    sessions = scripted.sessions()
    with sessions.begin() as session:
        session.connection().exec_driver_sql("INSERT INTO credits (message) VALUES ('unrelated')")
    message = scripted.message()
    assert scripted.deliver(sessions, message) == NEW
    claims = [sql for sql, _ in scripted.database.batches() if "INSERT INTO [inbox]" in sql]
    assert len(claims) == (2 if driver == "pymssql" else 1)
    assert scripted.deliver(sessions, message) == DUPLICATE


def test_duplicate_under_xact_abort_on_a_non_english_server(scripted: Bench) -> None:
    """The violation ends the transaction, and pymssql 2.4 recognizes the resulting ROLLBACK error only in English."""
    scripted.database.configure(language="German")
    sessions = scripted.sessions("SET XACT_ABORT ON")
    message = scripted.message()
    assert [scripted.deliver(sessions, message) for _ in range(3)] == [NEW, DUPLICATE, DUPLICATE]
