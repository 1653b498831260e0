"""`probe --live` notices a connection that does not roll back."""

import pytest
from sqlalchemy import NullPool, create_engine, event


@pytest.mark.parametrize("on", ["postgresql"])
def test_rows_that_survive_a_rollback_are_reported(probed_on, on):
    probed = probed_on(on)
    engine = create_engine(probed.account.url, poolclass=NullPool)

    @event.listens_for(engine, "rollback")
    def commit_instead(connection):
        # Without its cursor, the hold cannot stop a commit on the driver.
        connection.connection.dbapi_connection.execute("CLOSE ALL; COMMIT")

    try:
        findings = probed.ask(engine, live=True).data["findings"]
    finally:
        probed.run("DELETE FROM inbox")
    found = "; ".join(finding["found"] for finding in findings)
    assert "a new message was reported as DUPLICATE" in found
    assert "the rows of a delivery survived its rollback" in found
