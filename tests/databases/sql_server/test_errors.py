"""Classify SQL Server's errors as each driver raises them."""

import pytest
import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError, OperationalError

from tests.databases.sql_server.application import FIRST_ID

TRANSIENT = {
    615: "Could not find database ID 5, name 'shop'.",
    926: "Database 'shop' cannot be opened. It has been marked SUSPECT by recovery.",
    229: "The UPDATE permission was denied on the object 'inbox', database 'shop', schema 'dbo'.",
    976: "The target database, 'shop', is participating in an availability group and is currently not accessible.",
    983: "Unable to access availability database 'shop' because the database replica is not in the PRIMARY role.",
    1132: "The elastic pool has reached its storage limit.",
    3961: "Snapshot isolation transaction failed in database 'shop' because the object accessed has been modified.",
    4060: 'Cannot open database "shop" requested by the login. The login failed.',
    10928: "Resource ID : 1. The request limit for the database is 30 and has been reached.",
    18456: "Login failed for user 'test'.",
    40197: "The service has encountered an error processing your request. Please try again.",
    40501: "The service is currently busy. Retry the request after 10 seconds.",
    40544: "The database 'shop' has reached its size quota.",
    40613: "Database 'shop' on server 'main' is not currently available.",
}


def verdict(app):
    with pytest.raises(DBAPIError) as raised:
        app.consume("shipping")
    return app.package.classify(raised.value).name


def test_outages_are_transient(app):
    verdicts = {}
    for number, text in TRANSIENT.items():
        app.sessions = app.bench.sessions()
        on_every_retry = [{"number": number, "text": text}] * 20
        app.database.script(r"INSERT INTO \[inbox\]", *on_every_retry)
        verdicts[number] = verdict(app)
    assert verdicts == dict.fromkeys(TRANSIENT, "TRANSIENT")


def test_failed_login_is_transient_in_any_language(app):
    app.database.configure(login_error={"number": 18456, "text": "Fehler bei der Anmeldung."})
    assert verdict(app) == "TRANSIENT"


def test_value_that_quotes_an_outage_is_not_transient(app):
    text = f"Conversion failed when converting the nvarchar value '{TRANSIENT[40501]}' to data type int."
    app.database.script("INSERT INTO credits", {"number": 245, "text": text})
    assert verdict(app) == "OTHER"


def test_lock_timeout_on_the_claim_raises(app):
    app.database.script(r"INSERT INTO \[inbox\]", {"number": 1222, "text": "Lock request time out period exceeded."})
    with pytest.raises(OperationalError, match="the claim timed out on a lock"):
        app.consume("shipping")


def test_errors_are_recognized_by_their_number(app):
    app.database.script(r"INSERT INTO \[inbox\]", {"number": 1222, "text": "Zeitüberschreitung der Sperranforderung."})
    with pytest.raises(OperationalError, match="the claim timed out on a lock"):
        app.consume("shipping")


def test_violation_of_the_inbox_key_is_distinguished_from_others(app):
    def insert_twice(statement):
        with pytest.raises(DBAPIError) as raised, app.sessions.begin() as session:
            for _ in range(2):
                session.execute(statement, {"value": FIRST_ID})
        return app.package.classify(raised.value).name

    marker = "INSERT INTO inbox (message_id, consumer, received_at) VALUES (:value, 'shipping', SYSUTCDATETIME())"
    assert insert_twice(sa.text(marker)) == "DUPLICATE"
    assert insert_twice(sa.text("INSERT INTO orders (number) VALUES (:value)")) == "CONFLICT"
