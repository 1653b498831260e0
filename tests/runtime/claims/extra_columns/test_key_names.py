"""A key column can have the name of a value in the statements of a lease."""

import pytest
from sqlalchemy.orm import sessionmaker

from tests.support.databases import database
from tests.support.generated import generated

NAMES = ("new_state", "new_token", "seconds", "now", "inbox_has_standby", "ticket")
SPEC = f"""\
inbox: orders
dialects: [postgresql, sqlite, mysql]
key: {{{", ".join(f"{name}: string(20)" for name in NAMES)}}}
names: {{ticket: token, token: fence}}
broker: {{kind: webhook}}
consumers:
  email: {{effect: external, lease: 1m}}
"""


@pytest.mark.parametrize("server", ["postgresql", "sqlite", "mysql"])
def test_released_claim_is_retried(server, engine_on, tmp_path, monkeypatch):
    engine_on(server)
    package = generated(SPEC)
    attempts = []

    def handle(message, claim):
        attempts.append(claim.attempt)
        claim.extend()
        if len(attempts) == 1:
            raise package.NotApplied("try again")

    monkeypatch.setattr(f"{package.__name__}.handlers.email.handle", handle)
    with database(server, package, tmp_path) as engine:
        delivery = (sessionmaker(engine), package.MessageKey(**dict.fromkeys(NAMES, "a")), {})
        with pytest.raises(package.NotApplied):
            package.consume_email(*delivery)
        assert [package.consume_email(*delivery).outcome.name for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
    assert attempts == [1, 2]
